{{- include "flamestore.defaults" . }}
{{- if .Values.server.enabled }}
{{- if .Values.pyroscope.serviceAccount.create }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "flamestore.serviceAccountName" . }}
  namespace: {{ toYaml .Release.Namespace }}
  labels:
    {{- include "flamestore.labels" . | nindent 4 }}
  {{- with .Values.pyroscope.serviceAccount.annotations }}
  annotations:
    {{- include "flamestore.strings" . | nindent 4 }}
  {{- end }}
automountServiceAccountToken: false
{{- end }}
{{- end }}
