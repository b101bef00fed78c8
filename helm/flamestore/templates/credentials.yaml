{{- include "flamestore.defaults" . }}
{{- include "flamestore.checkSecurity" . }}
{{- if .Values.auth.enabled }}
# The pods reload this file, so a change needs no restart.
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "flamestore.fullname" . }}-auth-file
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "flamestore.labels" . | nindent 4 }}
data:
  credentials.yaml: {{ include "flamestore.authFile" . | b64enc }}
{{- if not .Values.auth.existingSecret }}
{{- $name := include "flamestore.tokensSecret" . }}
{{- $existing := lookup "v1" "Secret" .Release.Namespace $name | dig "data" (dict) }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "flamestore.labels" . | nindent 4 }}
  annotations:
    # Clients have these tokens, so they outlive the release, like its volumes.
    helm.sh/resource-policy: keep
data:
  {{- range list "admin" "cluster" "grafana" "monitor" "writer" }}
  {{ . }}: {{ get $existing . | default (randAlphaNum 48 | b64enc) | quote }}
  {{- end }}
{{- end }}
{{- end }}
