{{- include "flamestore.defaults" . }}
{{- if .Values.dataSource.enabled }}
{{- $s := .Values.dataSource }}
{{- $hasToken := and .Values.auth.enabled (not .Values.auth.existingSecret) }}
{{- if and $s.tenants (not (include "flamestore.hasTenants" .)) }}
{{- fail "dataSource.tenants requires pyroscope.structuredConfig.multitenancy_enabled" }}
{{- end }}
{{- /* The data source of this tenant has the plain name and uid, so that a new list breaks no dashboard. */}}
{{- $main := default .Values.discovery.tenant $s.tenant }}
{{- $sources := list }}
{{- range $tenant := prepend $s.tenants $main | uniq }}
{{- $value := ternary "a tenant of dataSource.tenants" "dataSource.tenant" (has $tenant $s.tenants) }}
{{- include "flamestore.checkTenant" (dict "root" $ "credential" "grafana" "value" $value "tenant" $tenant) }}
{{- $source := include "flamestore.dataSource" (dict "root" $ "tenant" $tenant "hasToken" $hasToken) | fromYaml }}
{{- if ne $tenant $main }}
{{- $_ := set $source "name" (printf "%s %s" $s.name $tenant) }}
{{- $_ := set $source "uid" (include "flamestore.dataSourceUID" (printf "%s-%s" $s.uid $tenant)) }}
{{- end }}
{{- $sources = append $sources $source }}
{{- end }}
{{- $file := dict "apiVersion" 1 "datasources" $sources | toYaml }}
apiVersion: v1
kind: {{ ternary "Secret" "ConfigMap" $hasToken }}
metadata:
  name: {{ include "flamestore.fullname" . }}-datasource
  namespace: {{ toYaml .Release.Namespace }}
  labels:
    {{- include "flamestore.labels" . | nindent 4 }}
    {{- with $s.labels }}
    {{- include "flamestore.strings" . | nindent 4 }}
    {{- end }}
  {{- with $s.annotations }}
  annotations:
    {{- include "flamestore.strings" . | nindent 4 }}
  {{- end }}
{{- if and $hasToken (include "flamestore.isOffline" .) }}
# Its token must stay that of the Secret with the tokens.
immutable: true
{{- end }}
data:
  {{- /* The sidecar writes all files to one folder, and deletes that of a removed object. So the two kinds use different names. */}}
  {{- if $hasToken }}
  {{ .Release.Namespace }}-{{ include "flamestore.fullname" . }}-secret.yaml: {{ b64enc $file }}
  {{- else }}
  {{ .Release.Namespace }}-{{ include "flamestore.fullname" . }}.yaml: |
    {{- $file | nindent 4 }}
  {{- end }}
{{- end }}
