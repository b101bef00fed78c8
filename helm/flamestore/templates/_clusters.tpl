{{/* Rejects the values that a release without a server lacks, and those that would have no effect in it. */}}
{{- define "flamestore.checkWithoutServer" -}}
{{- if not .Values.server.url }}
{{- fail "server.enabled is false, so set server.url to the address of the Flamestore that gets the profiles" }}
{{- end }}
{{- if and .Values.server.caSecret (hasPrefix "http://" .Values.server.url) }}
{{- fail "server.caSecret has no effect unless server.url starts with https://" }}
{{- end }}
{{- $defaults := .Files.Get "files/defaults.yaml" | fromYaml }}
{{- range $key := list "discovery.enabled" "discovery.tenant" "discovery.tenants" "discovery.namespaces" "requests.from" "requests.tenant"
    "ingress.enabled" "httpRoute.enabled" "networkPolicy.enabled" "networkPolicy.from"
    "tls.enabled" "tls.existingSecret" "auth.tenants" "auth.credentials" "auth.issuers"
    "dataSource.enabled" "dataSource.tenant" "dataSource.tenants" "dashboards.enabled" "serviceMonitor.enabled" "prometheusRule.enabled"
    "pyroscope.structuredConfig" "pyroscope.config" "pyroscope.tenantOverrides" "pyroscope.extraArgs" }}
{{- $path := splitList "." $key }}
{{- $value := index $.Values (first $path) (last $path) }}
{{- if and $value (not (deepEqual $value (index $defaults (first $path) (last $path)))) }}
{{- fail (printf "%s needs a server, but server.enabled is false: set it in the release that gets the profiles" $key) }}
{{- end }}
{{- end }}
{{- if .Values.auth.existingSecret }}
{{- fail "auth.existingSecret needs a server, but server.enabled is false: name the Secret with the token writer in server.existingSecret" }}
{{- end }}
{{- if not .Values.ebpf.enabled }}
{{- fail "server.enabled is false, so this release has nothing to run without ebpf.enabled" }}
{{- end }}
{{- end }}

{{/* Rejects the address of another server in a release that has its own, and wrong namespaces. An error of the schema would not name their key. */}}
{{- define "flamestore.checkWithServer" -}}
{{- range list "url" "existingSecret" "caSecret" }}
{{- if get $.Values.server . }}{{ fail (printf "server.%s has no effect unless server.enabled is false" .) }}{{ end }}
{{- end }}
{{- range $namespace, $_ := .Values.discovery.tenants }}
{{- include "flamestore.checkKey" (dict "value" "discovery.tenants" "key" $namespace) }}
{{- if not (regexMatch `^([a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?|([a-z0-9][a-z0-9-]{0,61})?\*)$` $namespace) }}
{{- fail (printf "discovery.tenants cannot have %s: write the name of a namespace, or its start with * at the end" $namespace) }}
{{- end }}
{{- end }}
{{- end }}

{{/* Rejects a key that Helm has read as a boolean. Call with (dict "value" "labels" "key" $key). */}}
{{- define "flamestore.checkKey" -}}
{{- if has .key (list "true" "false") }}
{{- fail (printf "%s cannot have %s: put quotes around a name such as no, on or y, which Helm reads as a boolean" .value .key) }}
{{- end }}
{{- end }}

{{/* The name of a label in profiles, as discovery writes it. */}}
{{- define "flamestore.labelName" -}}
{{- regexReplaceAll "^([0-9])" (regexReplaceAll "[^a-zA-Z0-9]" . "_") "_${1}" }}
{{- end }}

{{/* Rejects a label that would replace one that tells services, pods or tenants apart. Call with (dict "value" "labels" "name" $name). */}}
{{- define "flamestore.checkLabel" -}}
{{- $name := include "flamestore.labelName" .name }}
{{- $own := list "service_name" "namespace" "k8s_namespace_name" "pod" "k8s_pod_name" "container" "k8s_container_name" "node" "instance"
    "job" "workload" "image_tag" "image_digest" "process_executable_name" }}
{{- $temporary := list "annotated_name" "otel_name" "profiles_name" "labelled_name" "labelled_workload" "rollout_hash" }}
{{- if or (has $name $own) (has $name $temporary) (contains "__" $name) }}
{{- fail (printf "%s cannot have %s, because Flamestore sets that label itself, or the name has `__`" .value .name) }}
{{- end }}
{{- end }}

{{/* The value `labels`, checked, with the names that profiles get. */}}
{{- define "flamestore.clusterLabels" -}}
{{- $labels := dict }}
{{- range $name, $value := .Values.labels }}
{{- if not (regexMatch "^[A-Za-z_][A-Za-z0-9_.]*$" $name) }}
{{- fail (printf "labels cannot have %s: a name has letters, digits, `_` and dots, and starts with no digit" $name) }}
{{- end }}
{{- include "flamestore.checkLabel" (dict "value" "labels" "name" $name) }}
{{- include "flamestore.checkKey" (dict "value" "labels" "key" $name) }}
{{- $stored := include "flamestore.labelName" $name }}
{{- if hasKey $labels $stored }}{{ fail (printf "labels has two names that become %s" $stored) }}{{ end }}
{{- $_ := set $labels $stored (include "flamestore.text" $value) }}
{{- end }}
{{- toYaml $labels }}
{{- end }}

{{/* The entries of a map as the list `KEY VALUE`, which is their form in the configuration. */}}
{{- define "flamestore.entries" -}}
{{- $entries := list }}
{{- range $key, $value := . }}{{ $entries = append $entries (printf "%s %s" $key $value) }}{{ end }}
{{- toJson $entries }}
{{- end }}

{{/*
"true" if the distributors reload discovery.tenants. They do not if the server's own settings replace the mapping or the runtime files.
*/}}
{{- define "flamestore.reloadsTenants" -}}
{{- $role := include "flamestore.componentOf" (dict "root" . "role" "distributor") }}
{{- $flags := (include "flamestore.settings" (dict "root" . "role" $role) | fromYaml).extraArgs }}
{{- $configured := default (list) (default (dict) (include "flamestore.config" . | fromYaml).discovery).tenants }}
{{- $isOfChart := eq (toJson $configured) (include "flamestore.entries" .Values.discovery.tenants) }}
{{- $hasOwnFlag := or (hasKey $flags "runtime-config.file") (hasKey $flags "discovery.tenants") }}
{{- if and (include "flamestore.hasTenants" .) $isOfChart (not $hasOwnFlag) }}true{{ end }}
{{- end }}

{{/* The checksum of the settings whose change replaces the pods. */}}
{{- define "flamestore.configChecksum" -}}
{{- $config := include "flamestore.config" . | fromYaml }}
{{- if and $config.discovery (include "flamestore.reloadsTenants" .) }}
{{- $_ := unset $config.discovery "tenants" }}
{{- /* The first entry of the mapping brings this default with it. */}}
{{- if deepEqual $config.discovery (dict "tenant" "anonymous") }}{{ $_ := unset $config "discovery" }}{{ end }}
{{- end }}
{{- toYaml $config | sha256sum }}
{{- end }}
