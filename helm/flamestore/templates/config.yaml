{{- include "flamestore.defaults" . }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "flamestore.fullname" . }}-config
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "flamestore.labels" . | nindent 4 }}
data:
  config.yaml: |
    {{- include "flamestore.config" . | nindent 4 }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "flamestore.fullname" . }}-overrides
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "flamestore.labels" . | nindent 4 }}
data:
  overrides.yaml: |
    {{- toYaml (dict "overrides" .Values.pyroscope.tenantOverrides) | nindent 4 }}
