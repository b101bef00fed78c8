{{/* The section of the configuration for discovery. */}}
{{- define "flamestore.discoveryConfig" -}}
{{- $discovery := .Values.discovery }}
{{- $labels := include "flamestore.clusterLabels" . | fromYaml }}
{{- if or $discovery.enabled $discovery.tenants (ne $discovery.tenant "anonymous") }}
discovery:
  tenant: {{ quote $discovery.tenant }}
  {{- with $discovery.tenants }}
  tenants: {{ include "flamestore.entries" . }}
  {{- end }}
{{- end }}
{{- if $discovery.enabled }}
{{- $types := $discovery.profileTypes }}
{{- $skipped := list }}
{{- /* The profiler has the CPU time of its pods already, so a scrape would count it twice. */}}
{{- if and .Values.ebpf.enabled (not $types) }}
{{- $skipped = .Values.ebpf.namespaces }}
{{- if not $skipped }}{{ $types = list "memory" "goroutine" "block" "mutex" "fgprof" }}{{ end }}
{{- end }}
  enabled: true
  service_account_dir: /etc/flamestore-discovery
  interval: {{ $discovery.interval }}
  {{- range $key, $value := dict "namespaces" $discovery.namespaces "profile_types" $types "max_targets" $discovery.maxTargets
      "skip_cpu_in" $skipped "labels" (include "flamestore.entries" $labels | fromJsonArray) }}
  {{- if $value }}
  {{ $key }}: {{ toJson $value }}
  {{- end }}
  {{- end }}
{{- end }}
{{- end }}

{{/*
The right to list and watch pods, in the namespaces or else in the whole cluster.
Call with (dict "root" $ "purpose" "discovery" "account" $account "namespaces" (list)).
*/}}
{{- define "flamestore.podRights" -}}
{{- $root := .root }}
{{- /* Releases of one name in several namespaces must not share these objects. */}}
{{- $name := printf "%s:%s:%s" $root.Release.Namespace (include "flamestore.fullname" $root) .purpose }}
{{- $kind := ternary "ClusterRole" "Role" (empty .namespaces) }}
{{- range $namespace := default (list "") .namespaces }}
{{- $metadata := dict "name" $name "labels" (include "flamestore.labels" $root | fromYaml) }}
{{- with $namespace }}{{ $_ := set $metadata "namespace" . }}{{ end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $kind }}
metadata:
  {{- toYaml $metadata | nindent 2 }}
rules:
  - apiGroups: [""]
    resources: [pods]
    verbs: [list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $kind }}Binding
metadata:
  {{- toYaml $metadata | nindent 2 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: {{ $kind }}
  name: {{ $name }}
subjects:
  - kind: ServiceAccount
    name: {{ $.account }}
    namespace: {{ toYaml $root.Release.Namespace }}
{{- end }}
{{- end }}

{{/*
The annotations of a pod, without those that ask a scraper for profiles that the server does not have. Values for Grafana Pyroscope's chart
ask for those of Go. Call with the settings of a component.
*/}}
{{- define "flamestore.podAnnotations" -}}
{{- $hasHeap := list .extraEnvVars .extraCustomEnvVars | toJson | contains "_RJEM_MALLOC_CONF" }}
{{- $lacking := printf `^profiles\.grafana\.com/(goroutine|block|mutex|fgprof%s)\.` (ternary "" "|memory" $hasHeap) }}
{{- $kept := dict }}
{{- range $name, $value := .podAnnotations }}
{{- if or (not (regexMatch $lacking $name)) (eq (toString $value) "false") }}{{ $_ := set $kept $name $value }}{{ end }}
{{- end }}
{{- toYaml $kept }}
{{- end }}
