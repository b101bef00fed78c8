{{/* The pods of the profiler lack the labels of the release, whose Services would lead to them. */}}
{{- define "flamestore.ebpfSelectorLabels" -}}
app.kubernetes.io/name: {{ include "flamestore.name" . | trunc 58 }}-ebpf
app.kubernetes.io/instance: {{ toYaml .Release.Name }}
{{- end }}

{{/*
The server that gets the profiles: its `url`, the Secrets with the `token` and the `ca`, the `tenant`, and whether it maps namespaces to
tenants. Another server chooses the tenant itself unless ebpf.tenant names one.
*/}}
{{- define "flamestore.ebpfServer" -}}
{{- if .Values.server.enabled }}
url: {{ include "flamestore.url" (dict "root" . "role" "distributor") }}
token: {{ ternary (include "flamestore.tokensSecret" .) "" .Values.auth.enabled | quote }}
ca: {{ ternary (include "flamestore.tlsSecret" .) "" (eq (include "flamestore.scheme" .) "https") | quote }}
tenant: {{ default .Values.discovery.tenant .Values.ebpf.tenant | quote }}
byNamespace: {{ eq (include "flamestore.hasTenants" .) "true" }}
{{- else }}
url: {{ trimSuffix "/" .Values.server.url | quote }}
token: {{ quote .Values.server.existingSecret }}
ca: {{ quote .Values.server.caSecret }}
tenant: {{ quote .Values.ebpf.tenant }}
byNamespace: true
{{- end }}
{{- end }}

{{/* The configuration of the profiler's Collector. */}}
{{- define "flamestore.ebpfConfig" -}}
{{- $workloads := list "k8s.job.name" "k8s.cronjob.name" "k8s.daemonset.name" "k8s.statefulset.name" "k8s.deployment.name" }}
{{- $labels := dict "namespace" "k8s.namespace.name" "pod" "k8s.pod.name" "container" "k8s.container.name" "node" "k8s.node.name"
    "image_tag" "container.image.tag" }}
{{- $kept := concat (keys $labels | sortAlpha) (list "workload" "image_digest" "job" "service.name" "process.executable.name") }}
{{- $server := include "flamestore.ebpfServer" . | fromYaml }}
{{- $clusterLabels := include "flamestore.clusterLabels" . | fromYaml }}
{{- $kept = concat $kept (keys $clusterLabels | sortAlpha) }}
{{- $resets := or $server.byNamespace .Values.ebpf.namespaces .Values.ebpf.podLabels }}
receivers:
  profiling:
    reporter_interval: 15s
processors:
  {{- if $resets }}
  {{- /* k8s_attributes keeps attributes that exist, so a process that describes itself could name another namespace or team. */}}
  transform/reset:
    profile_statements:
      - keep_keys(resource.attributes, ["container.id", "service.name", "process.executable.name"])
  {{- end }}
  k8s_attributes:
    filter:
      node_from_env_var: NODE_NAME
    wait_for_metadata: true
    pod_association:
      - sources: [{ from: resource_attribute, name: container.id }]
    extract:
      metadata: {{ concat (values $labels | sortAlpha) $workloads (list "container.id" "container.image.repo_digests" "k8s.replicaset.name") | toJson }}
      annotations:
        - { from: pod, key: pyroscope.io/service_name, tag_name: annotated_name }
        - { from: pod, key: resource.opentelemetry.io/service.name, tag_name: otel_name }
        - { from: pod, key: profiles.grafana.com/service_name, tag_name: profiles_name }
      labels:
        - { from: pod, key: service_name, tag_name: labelled_name }
        - { from: pod, key: workload, tag_name: labelled_workload }
        - { from: pod, key: rollouts-pod-template-hash, tag_name: rollout_hash }
        {{- range .Values.ebpf.podLabels }}
        {{- include "flamestore.checkLabel" (dict "value" "ebpf.podLabels" "name" .) }}
        {{- $kept = append $kept (include "flamestore.labelName" .) }}
        - { from: pod, key: {{ quote . }}, tag_name: {{ include "flamestore.labelName" . | quote }} }
        {{- end }}
  transform:
    error_mode: ignore
    profile_statements:
      {{- /* Processes outside pods have a node too. */}}
      - set(resource.attributes["k8s.node.name"], "${env:NODE_NAME}")
      - set(resource.attributes["job"], "flamestore-ebpf")
      {{- range $label, $attribute := $labels }}
      - {{ include "flamestore.ebpfCopy" (list $label $attribute) }}
      {{- end }}
      - >-
        set(resource.attributes["image_digest"], Substring(Split(resource.attributes["container.image.repo_digests"][0], "sha256:")[1], 0, 12))
        where resource.attributes["container.image.repo_digests"] != nil
      {{- /* The processor does not know Argo Rollouts. */}}
      - >-
        set(resource.attributes["workload"], Substring(resource.attributes["k8s.replicaset.name"], 0,
        Len(resource.attributes["k8s.replicaset.name"]) - Len(resource.attributes["rollout_hash"]) - 1))
        where resource.attributes["rollout_hash"] != nil and resource.attributes["k8s.replicaset.name"] != nil
      {{- /* For the workload and the service, a later statement replaces the value of an earlier one. */}}
      {{- range append $workloads "labelled_workload" }}
      - {{ include "flamestore.ebpfCopy" (list "workload" .) }}
      {{- end }}
      - >-
        set(resource.attributes["service.name"], Concat([resource.attributes["namespace"], resource.attributes["container"]], "/"))
        where resource.attributes["container"] != nil
      {{- range list "annotated_name" "labelled_name" "otel_name" "profiles_name" }}
      - {{ include "flamestore.ebpfCopy" (list "service.name" .) }}
      {{- end }}
      {{- /* These replace the labels of a pod. The Collector reads `$$` as `$`. */}}
      {{- range $name, $value := $clusterLabels }}
      - {{ printf "set(resource.attributes[%q], %q)" $name (replace "$" "$$" $value) | toJson }}
      {{- end }}
      - keep_keys(resource.attributes, {{ uniq $kept | toJson }})
exporters:
  otlp_http:
    endpoint: {{ quote $server.url }}
    headers:
      {{- with $server.tenant }}
      X-Scope-OrgID: {{ quote . }}
      {{- end }}
      {{- if $server.byNamespace }}
      X-Flamestore-Tenant-By: namespace
      {{- end }}
      {{- /* The profiler's image has no processor that can drop profiles, so the distributor does that. */}}
      {{- with .Values.ebpf.namespaces }}
      X-Flamestore-Only-Namespaces: {{ join "," . | quote }}
      {{- end }}
      {{- if $server.token }}
      Authorization: Bearer ${env:FLAMESTORE_TOKEN}
      {{- end }}
    {{- if $server.ca }}
    tls:
      ca_file: /etc/flamestore-tls/ca.crt
    {{- end }}
service:
  pipelines:
    profiles:
      receivers: [profiling]
      processors: [{{ if $resets }}transform/reset, {{ end }}k8s_attributes, transform]
      exporters: [otlp_http]
{{- end }}

{{/* A statement that copies an attribute unless it is missing or empty. Call with (list TO FROM). */}}
{{- define "flamestore.ebpfCopy" -}}
{{- $from := printf "resource.attributes[%q]" (last .) -}}
set(resource.attributes[{{ first . | quote }}], {{ $from }}) where {{ $from }} != nil and {{ $from }} != ""
{{- end }}

{{/* The defaults are not in values.yaml, because an upgrade with --reuse-values would not get them. */}}
{{- define "flamestore.ebpfDefaultSecurityContext" -}}
runAsUser: 0
runAsGroup: 0
capabilities:
  drop: [ALL]
  add: [BPF, CHECKPOINT_RESTORE, DAC_READ_SEARCH, IPC_LOCK, PERFMON, SYSLOG, SYS_PTRACE, SYS_RESOURCE]
seLinuxOptions:
  type: spc_t
seccompProfile:
  type: Unconfined
appArmorProfile:
  type: Unconfined
{{- end }}

{{- define "flamestore.ebpfSecurityContext" -}}
{{- $context := mustMergeOverwrite (include "flamestore.ebpfDefaultSecurityContext" . | fromYaml) (deepCopy (default (dict) .Values.ebpf.securityContext)) }}
{{- $added := concat (default (list) $context.capabilities.add) .Values.ebpf.extraCapabilities | uniq }}
{{- $_ := set $context.capabilities "add" $added }}
{{- /* Kubernetes rejects `false` beside these rights. */}}
{{- if not (or (hasKey $context "allowPrivilegeEscalation") $context.privileged (has "CAP_SYS_ADMIN" $added)) }}
{{- $_ := set $context "allowPrivilegeEscalation" false }}
{{- end }}
{{- toYaml $context }}
{{- end }}

{{- define "flamestore.ebpfNotes" }}

The eBPF profiler runs on each node as root, sees all its processes, and may list and watch all pods. If its pods are missing, check that the
namespace allows privileged pods:
  kubectl --namespace {{ .Release.Namespace }} describe daemonset {{ include "flamestore.fullname" . }}-ebpf
{{- $context := include "flamestore.ebpfSecurityContext" . | fromYaml }}
{{- if not (or $context.privileged (has "SYS_ADMIN" $context.capabilities.add)) }}

On Debian and Ubuntu, kernel.perf_event_paranoid is above 2. The profiler then exits, and wrongly says that the kernel "may be affected by a Linux
kernel bug". Lower that setting to 2 on the nodes, or upgrade with --set 'ebpf.extraCapabilities={SYS_ADMIN}'.
{{- end }}
{{- with .Values.ebpf.namespaces }}

The profiles of all processes are sent, and only those of these namespaces are stored: {{ join ", " . }}.
{{- end }}
{{- end }}
