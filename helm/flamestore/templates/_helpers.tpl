{{- define "flamestore.name" -}}
{{- coalesce .Values.nameOverride .Values.pyroscope.nameOverride .Chart.Name | trunc 63 | trimSuffix "-" }}
{{- end }}

{{/* Names of pods are at most 63 characters; 28 of them are for the role, the zone and the number. */}}
{{- define "flamestore.fullname" -}}
{{- with coalesce .Values.fullnameOverride .Values.pyroscope.fullnameOverride }}
{{- . | trunc 35 | trimSuffix "-" }}
{{- else }}
{{- $name := include "flamestore.name" . }}
{{- if contains $name .Release.Name }}
{{- .Release.Name | trunc 35 | trimSuffix "-" }}
{{- else }}
{{- printf "%s-%s" .Release.Name $name | trunc 35 | trimSuffix "-" }}
{{- end }}
{{- end }}
{{- end }}

{{- define "flamestore.selectorLabels" -}}
app.kubernetes.io/name: {{ include "flamestore.name" . }}
app.kubernetes.io/instance: {{ toYaml .Release.Name }}
{{- end }}

{{- define "flamestore.labels" -}}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" }}
{{ include "flamestore.selectorLabels" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- range $name, $value := .Values.pyroscope.extraLabels }}
{{ $name }}: {{ include "flamestore.text" $value | quote }}
{{- end }}
{{- end }}

{{/* Names that templates in values for Grafana Pyroscope's chart use. */}}
{{- define "pyroscope.name" }}{{ include "flamestore.name" . }}{{ end }}
{{- define "pyroscope.fullname" }}{{ include "flamestore.fullname" . }}{{ end }}
{{- define "pyroscope.labels" }}{{ include "flamestore.labels" . }}{{ end }}
{{- define "pyroscope.selectorLabels" }}{{ include "flamestore.selectorLabels" . }}{{ end }}
{{- define "pyroscope.serviceAccountName" }}{{ include "flamestore.serviceAccountName" . }}{{ end }}

{{- define "flamestore.serviceAccountName" -}}
{{- $account := .Values.pyroscope.serviceAccount }}
{{- if $account.create }}{{ default (include "flamestore.fullname" .) $account.name }}{{ else }}{{ default "default" $account.name }}{{ end }}
{{- end }}

{{/* Call with (dict "root" $ "settings" $settings). */}}
{{- define "flamestore.image" -}}
{{- $image := .settings.image }}
{{- $name := printf "%s:%s" $image.repository (include "flamestore.text" (default .root.Chart.AppVersion $image.tag)) }}
{{- with coalesce .root.Values.global.imageRegistry $image.registry }}{{ trimSuffix "/" . }}/{{ end }}{{ $name }}
{{- end }}

{{/* The configuration as one document: settings of the chart, pyroscope.config, pyroscope.structuredConfig, each over the one before. */}}
{{- define "flamestore.config" -}}
{{- $chart := .Files.Get "files/config.yaml" | fromYaml }}
{{- $file := tpl .Values.pyroscope.config . | fromYaml }}
{{- if hasKey $file "Error" }}{{ fail (printf "pyroscope.config is not YAML: %s" $file.Error) }}{{ end }}
{{- $over := tpl (toYaml .Values.pyroscope.structuredConfig) . | fromYaml }}
{{- $config := mustMergeOverwrite $chart (include "flamestore.discoveryConfig" . | fromYaml) $file $over }}
{{- with .Values.requests }}{{- if .from }}
{{- $own := default (dict) $config.pyroscope }}
{{- $entry := dict "tenant" (default $.Values.discovery.tenant .tenant) "targets" (list (dict "requests_from" .from "query" .query)) }}
{{- $_ := set $config "pyroscope" (set $own "scrape_profiles" (append (default (list) $own.scrape_profiles) $entry)) }}
{{- end }}{{ end }}
{{- toYaml $config }}
{{- end }}

{{/* The path that the configuration puts before every route. */}}
{{- define "flamestore.prefix" -}}
{{- $setting := dict "root" . "settings" .Values.pyroscope "flag" "server.path-prefix" "key" "server.http_path_prefix" }}
{{- with include "flamestore.serverSetting" $setting | trimAll "/" }}/{{ . }}{{ end }}
{{- end }}

{{/* "true" when there is a workload for each role. */}}
{{- define "flamestore.hasRoles" -}}
{{- $roles := keys .Values.architecture.microservices.roles }}
{{- $named := false }}
{{- range $name, $_ := .Values.pyroscope.components }}{{ if has $name $roles }}{{ $named = true }}{{ end }}{{ end }}
{{- if or .Values.architecture.microservices.enabled $named }}true{{ end }}
{{- end }}

{{/*
The settings of one component: those of `pyroscope`, what the role has by itself, and what `pyroscope.components` says,
each over the one before. Call with (dict "root" $ "role" "ingester").
*/}}
{{- define "flamestore.settings" -}}
{{- $all := omit (deepCopy .root.Values.pyroscope) "components" "config" "structuredConfig" "tenantOverrides" }}
{{- $role := deepCopy (default (dict) (get .root.Values.architecture.microservices.roles .role)) }}
{{- $own := deepCopy (default (dict) (get .root.Values.pyroscope.components .role)) }}
{{- $settings := mustMergeOverwrite $all $role $own }}
{{- /* Other charts leave the number of pods to KEDA in this way. */}}
{{- if and (hasKey $own "replicaCount") (kindIs "invalid" $own.replicaCount) (not $settings.autoscaling.enabled) }}
{{- $_ := mustMergeOverwrite $settings.autoscaling (dict "enabled" true "external" true) }}
{{- end }}
{{- toYaml $settings }}
{{- end }}

{{/* The components, each with a workload and Services: `all`, or the roles. */}}
{{- define "flamestore.components" -}}
{{- if include "flamestore.hasRoles" . }}
{{- keys .Values.architecture.microservices.roles | sortAlpha | toYaml }}
{{- else }}
{{- toYaml (list "all") }}
{{- end }}
{{- end }}

{{/* The name of a component's objects. Call with (dict "root" $ "component" "ingester"). */}}
{{- define "flamestore.componentName" -}}
{{- $name := include "flamestore.fullname" .root }}
{{- if eq .component "all" }}{{ $name }}{{ else }}{{ $name }}-{{ .component }}{{ end }}
{{- end }}

{{/* The component that has a role. Call with (dict "root" $ "role" "distributor"). */}}
{{- define "flamestore.componentOf" -}}
{{- ternary .role "all" (eq (include "flamestore.hasRoles" .root) "true") }}
{{- end }}

{{/* The Service that takes pushes, queries or administration. Call with (dict "root" $ "role" "distributor"). */}}
{{- define "flamestore.serviceOf" -}}
{{- include "flamestore.componentName" (dict "root" .root "component" (include "flamestore.componentOf" .)) }}
{{- end }}

{{/* The address of that Service. Call with (dict "root" $ "role" "distributor"). */}}
{{- define "flamestore.url" -}}
{{- $host := printf "%s.%s.svc" (include "flamestore.serviceOf" .) .root.Release.Namespace }}
{{- include "flamestore.scheme" .root }}://{{ $host }}:{{ int .root.Values.pyroscope.service.port }}{{ include "flamestore.prefix" .root }}
{{- end }}

{{/* The server's setting multitenancy_enabled, or nothing. */}}
{{- define "flamestore.multitenancy" -}}
{{- include "flamestore.serverSetting" (dict "root" . "settings" .Values.pyroscope "flag" "auth.multitenancy-enabled" "key" "multitenancy_enabled") }}
{{- end }}

{{/* "true" if requests name their tenant. */}}
{{- define "flamestore.hasTenants" -}}
{{- if not (has (include "flamestore.multitenancy" .) (list "" "false")) }}true{{ end }}
{{- end }}

{{/* "true" if the pods are in Istio's ambient mesh. A lookup of the namespace's labels would need rights for the whole cluster. */}}
{{- define "flamestore.isAmbient" -}}
{{- $ambient := .Values.networkPolicy.istioAmbient }}
{{- range $component := include "flamestore.components" . | fromYamlArray }}
{{- $labels := (include "flamestore.settings" (dict "root" $ "role" $component) | fromYaml).extraLabels }}
{{- if eq (get $labels "istio.io/dataplane-mode" | toString) "ambient" }}{{ $ambient = true }}{{ end }}
{{- end }}
{{- if $ambient }}true{{ end }}
{{- end }}

{{/*
"true" if Helm renders without a cluster, as for `helm template` and Argo CD. It then names the API versions of its own library, among them
one that no supported Kubernetes has.
*/}}
{{- define "flamestore.isOffline" -}}
{{- if .Capabilities.APIVersions.Has "apps/v1beta1" }}true{{ end }}
{{- end }}

{{/*
"true" if Helm renders without a cluster, but is told its APIs, as by Argo CD. Helm adds them to its own list, which has no kinds and has
each version once.
*/}}
{{- define "flamestore.isToldAPIs" -}}
{{- $versions := .Capabilities.APIVersions }}
{{- $isTold := or ($versions.Has "apps/v1/Deployment") (gt (sub (len $versions) (len (without $versions "apps/v1"))) 1) }}
{{- if and $isTold (include "flamestore.isOffline" .) }}true{{ end }}
{{- end }}

{{/* "true" unless a cluster says that it has no Prometheus operator. */}}
{{- define "flamestore.hasMonitoring" -}}
{{- $isUnknown := and (include "flamestore.isOffline" .) (not (include "flamestore.isToldAPIs" .)) }}
{{- if or (.Capabilities.APIVersions.Has "monitoring.coreos.com/v1") $isUnknown }}true{{ end }}
{{- end }}

{{/*
Rejects a value whose objects the release needs and the cluster does not know. With a cluster, Helm does that itself.
Call with (dict "root" $ "value" "httpRoute.enabled" "api" "gateway.networking.k8s.io/v1").
*/}}
{{- define "flamestore.requireAPI" -}}
{{- if and (include "flamestore.isToldAPIs" .root) (not (.root.Capabilities.APIVersions.Has .api)) }}
{{- fail (printf "%s needs the API %s, which the cluster lacks: install its controller first" .value .api) }}
{{- end }}
{{- end }}

{{/* "true" if there can be several pods, which then form a cluster. */}}
{{- define "flamestore.isCluster" -}}
{{- if or (include "flamestore.hasRoles" .) (gt (int .Values.pyroscope.replicaCount) 1) .Values.pyroscope.autoscaling.enabled }}true{{ end }}
{{- end }}

{{/* "true" if the bucket is a directory of the pod. Call with (dict "root" $ "settings" $settings). */}}
{{- define "flamestore.hasLocalBucket" -}}
{{- $backend := include "flamestore.serverSetting" (dict "root" .root "settings" .settings "flag" "storage.backend" "key" "storage.backend") }}
{{- if has $backend (list "" "filesystem") }}true{{ end }}
{{- end }}

{{/*
The time for the last flush: the grace period without shutdown_delay and without 10 seconds for leaving the ring. Empty if the values set
the timeout. Call with (dict "root" $ "settings" $settings).
*/}}
{{- define "flamestore.shutdownTimeout" -}}
{{- $timeout := dict "root" .root "settings" .settings "flag" "server.graceful-shutdown-timeout" "key" "server.graceful_shutdown_timeout" }}
{{- if not (include "flamestore.serverSetting" $timeout) }}
{{- $delay := include "flamestore.serverSetting" (dict "root" .root "settings" .settings "flag" "shutdown-delay" "key" "shutdown_delay") }}
{{- /* dateModify is the only function that parses a duration. */}}
{{- $start := toDate "2006" "2000" }}
{{- $delaySeconds := sub (dateModify $delay $start | unixEpoch) (unixEpoch $start) }}
{{- max 1 (sub .settings.terminationGracePeriodSeconds (add $delaySeconds 10)) }}s
{{- end }}
{{- end }}

{{/* Rejects values with which a component would start and then lose or split data. Call with (dict "root" $ "settings" $settings). */}}
{{- define "flamestore.check" -}}
{{- $values := .root.Values }}
{{- if (default (dict) $values.minio).enabled }}
{{- fail "minio.enabled: this chart brings no object store; install one and set pyroscope.structuredConfig.storage.s3" }}
{{- end }}
{{- if hasSuffix "grafana/pyroscope" .settings.image.repository }}
{{- fail "pyroscope.image, or the image of a component, is the image of Grafana Pyroscope: leave it out, or name Flamestore's" }}
{{- end }}
{{- if include "flamestore.isCluster" .root }}
{{- if $values.pyroscope.persistence.existingClaim }}
{{- fail "pyroscope.persistence.existingClaim: a volume belongs to one pod, and there are several" }}
{{- end }}
{{- if include "flamestore.hasLocalBucket" . }}
{{- fail "several pods need a bucket that all of them reach: set pyroscope.structuredConfig.storage.backend to s3, gcs or azure" }}
{{- end }}
{{- end }}
{{- end }}
