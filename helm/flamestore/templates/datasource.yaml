{{- include "flamestore.defaults" . }}
{{- if .Values.dataSource.enabled }}
{{- $s := .Values.dataSource }}
{{- $tenant := default .Values.discovery.tenant $s.tenant }}
{{- include "flamestore.checkTenant" (dict "root" . "credential" "grafana" "value" "dataSource.tenant" "tenant" $tenant) }}
{{- $source := dict "name" $s.name "uid" $s.uid "type" "grafana-pyroscope-datasource" "access" "proxy"
    "url" (include "flamestore.url" (dict "root" . "role" "query-frontend")) "jsonData" (dict "minStep" "15s") }}
{{- $hasToken := and .Values.auth.enabled (not .Values.auth.existingSecret) }}
{{- if .Values.auth.enabled }}
{{- /* Grafana replaces variables with those of its own environment, and $$ with $. */}}
{{- $password := "$FLAMESTORE_TOKEN" }}
{{- if $hasToken }}{{ $password = (include "flamestore.tokens" . | fromYaml).grafana | b64dec | trim | replace "$" "$$" }}{{ end }}
{{- $_ := merge $source (dict "basicAuth" true "basicAuthUser" "grafana" "secureJsonData" (dict "basicAuthPassword" $password)) }}
{{- end }}
{{- if eq (include "flamestore.scheme" .) "https" }}
{{- $_ := merge $source (dict "jsonData" (dict "tlsAuthWithCACert" true) "secureJsonData" (dict "tlsCACert" "$FLAMESTORE_CA")) }}
{{- end }}
{{- $headers := list }}
{{- if include "flamestore.hasTenants" . }}
{{- $headers = append $headers (list "X-Scope-OrgID" $tenant) }}
{{- end }}
{{- with int $s.timeout }}
{{- $_ := set $source.jsonData "timeout" . }}
{{- /* The server's error must arrive before Grafana gives up. */}}
{{- $headers = append $headers (list "Connect-Timeout-Ms" (sub . 2 | mul 1000 | toString)) }}
{{- end }}
{{- /* Grafana stops reading at the first missing number. */}}
{{- range $index, $header := $headers }}
{{- $_ := set $source.jsonData (printf "httpHeaderName%d" (add1 $index)) (first $header) }}
{{- $_ := merge $source (dict "secureJsonData" (dict (printf "httpHeaderValue%d" (add1 $index)) (last $header))) }}
{{- end }}
{{- $file := dict "apiVersion" 1 "datasources" (list $source) | toYaml }}
apiVersion: v1
kind: {{ ternary "Secret" "ConfigMap" $hasToken }}
metadata:
  name: {{ include "flamestore.fullname" . }}-datasource
  namespace: {{ .Release.Namespace }}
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
