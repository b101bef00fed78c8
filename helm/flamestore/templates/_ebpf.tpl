{{/* The pods of the profiler lack the labels of the release, whose Services would lead to them. */}}
{{- define "flamestore.ebpfSelectorLabels" -}}
app.kubernetes.io/name: {{ include "flamestore.name" . | trunc 58 }}-ebpf
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{/*
Relabelling rules for the profiler, whose samples would make a series of each pair of thread and core. No processor of its Collector can
change the attributes of a sample, so the distributor removes them.
*/}}
{{- define "flamestore.ebpfRules" -}}
{{- /* The names have underscores if the tenant's labels are sanitised. */}}
{{- range list "thread.id" "thread_id" "cpu.logical_number" "cpu_logical_number" }}
- { source_labels: [job], regex: flamestore-ebpf, target_label: {{ . }}, replacement: "" }
{{- end }}
{{- end }}

{{/* The configuration of the profiler's Collector. */}}
{{- define "flamestore.ebpfConfig" -}}
{{- $workloads := list "k8s.job.name" "k8s.cronjob.name" "k8s.daemonset.name" "k8s.statefulset.name" "k8s.deployment.name" }}
{{- $labels := dict "namespace" "k8s.namespace.name" "pod" "k8s.pod.name" "container" "k8s.container.name" "node" "k8s.node.name"
    "image_tag" "container.image.tag" }}
{{- $kept := concat (keys $labels | sortAlpha) (list "workload" "image_digest" "job" "service.name" "process.executable.name") }}
receivers:
  profiling:
    reporter_interval: 15s
processors:
  {{- if .Values.discovery.tenants }}
  {{- /* k8s_attributes keeps attributes that exist, so a process that describes itself could name another namespace. */}}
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
      - keep_keys(resource.attributes, {{ toJson $kept }})
exporters:
  otlp_http:
    endpoint: {{ include "flamestore.url" (dict "root" . "role" "distributor") }}
    headers:
      X-Scope-OrgID: {{ default .Values.discovery.tenant .Values.ebpf.tenant | quote }}
      {{- if .Values.discovery.tenants }}
      X-Flamestore-Tenant-By: namespace
      {{- end }}
      {{- if .Values.auth.enabled }}
      Authorization: Bearer ${env:FLAMESTORE_TOKEN}
      {{- end }}
    {{- if eq (include "flamestore.scheme" .) "https" }}
    tls:
      ca_file: /etc/flamestore-tls/ca.crt
    {{- end }}
service:
  pipelines:
    profiles:
      receivers: [profiling]
      processors: [{{ if .Values.discovery.tenants }}transform/reset, {{ end }}k8s_attributes, transform]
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
