{{- include "flamestore.defaults" . }}
{{- if .Values.server.enabled }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "flamestore.fullname" . }}-config
  namespace: {{ toYaml .Release.Namespace }}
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
  namespace: {{ toYaml .Release.Namespace }}
  labels:
    {{- include "flamestore.labels" . | nindent 4 }}
data:
  overrides.yaml: |
    {{- toYaml (dict "overrides" .Values.pyroscope.tenantOverrides) | nindent 4 }}
  {{- /* During an upgrade, pods of 0.7 would refuse this key in overrides.yaml. If they restart, they find the mapping in config.yaml. */}}
  {{- if include "flamestore.reloadsTenants" . }}
  tenants.yaml: |
    {{- toYaml (dict "discovery" (dict "tenants" (include "flamestore.entries" .Values.discovery.tenants | fromJsonArray))) | nindent 4 }}
  {{- end }}
{{- end }}
