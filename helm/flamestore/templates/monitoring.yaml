{{- include "flamestore.defaults" . }}
{{- $known := include "flamestore.hasMonitoring" . }}
{{- $monitor := .Values.serviceMonitor }}
{{- if and $monitor.enabled $known }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "flamestore.fullname" . }}
  namespace: {{ toYaml .Release.Namespace }}
  labels:
    {{- include "flamestore.labels" . | nindent 4 }}
    {{- with $monitor.labels }}
    {{- include "flamestore.strings" . | nindent 4 }}
    {{- end }}
  {{- with $monitor.annotations }}
  annotations:
    {{- include "flamestore.strings" . | nindent 4 }}
  {{- end }}
spec:
  {{- with $monitor.namespaceSelector }}
  namespaceSelector:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  selector:
    matchLabels:
      {{- include "flamestore.selectorLabels" . | nindent 6 }}
    matchExpressions:
      - key: prometheus.io/service-monitor
        operator: NotIn
        values: ["false"]
      {{- with $monitor.matchExpressions }}
      {{- toYaml . | nindent 6 }}
      {{- end }}
  {{- with $monitor.targetLabels }}
  targetLabels:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  endpoints:
    - port: {{ .Values.pyroscope.service.port_name }}
      path: {{ include "flamestore.prefix" . }}/metrics
      {{- if .Values.auth.enabled }}
      authorization:
        credentials:
          name: {{ include "flamestore.tokensSecret" . }}
          key: monitor
      {{- end }}
      {{- if eq (include "flamestore.scheme" .) "https" }}
      scheme: https
      tlsConfig:
        serverName: {{ include "flamestore.tlsServerName" . }}
        ca:
          secret:
            name: {{ include "flamestore.tlsSecret" . }}
            key: ca.crt
      {{- end }}
      {{- with $monitor.interval }}
      interval: {{ . }}
      {{- end }}
      {{- with $monitor.scrapeTimeout }}
      scrapeTimeout: {{ . }}
      {{- end }}
      relabelings:
        # The rules and dashboards know the processes by this name, whatever the release is called.
        - targetLabel: job
          replacement: flamestore
        - sourceLabels: [__meta_kubernetes_service_label_app_kubernetes_io_component]
          targetLabel: component
        {{- with $monitor.relabelings }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- with $monitor.metricRelabelings }}
      metricRelabelings:
        {{- toYaml . | nindent 8 }}
      {{- end }}
{{- end }}
{{- if and .Values.prometheusRule.enabled $known }}
{{- range $path, $_ := .Files.Glob "files/rules/*.yaml" }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "flamestore.fullname" $ }}-{{ base $path | trimSuffix ".yaml" }}
  namespace: {{ toYaml $.Release.Namespace }}
  labels:
    {{- include "flamestore.labels" $ | nindent 4 }}
    {{- with $.Values.prometheusRule.labels }}
    {{- include "flamestore.strings" . | nindent 4 }}
    {{- end }}
spec:
  {{- $.Files.Get $path | replace "http://localhost:4040" $.Values.prometheusRule.url | nindent 2 }}
{{- end }}
{{- end }}
{{- if .Values.dashboards.enabled }}
{{- range $path, $_ := .Files.Glob "files/dashboards/*.json" }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "flamestore.fullname" $ }}-{{ base $path | trimSuffix ".json" }}-dashboard
  namespace: {{ toYaml $.Release.Namespace }}
  labels:
    {{- include "flamestore.labels" $ | nindent 4 }}
    {{- with $.Values.dashboards.labels }}
    {{- include "flamestore.strings" . | nindent 4 }}
    {{- end }}
  {{- with $.Values.dashboards.annotations }}
  annotations:
    {{- include "flamestore.strings" . | nindent 4 }}
  {{- end }}
data:
  {{ base $path }}: |
    {{- $.Files.Get $path | replace "http://localhost:4040" $.Values.prometheusRule.url | fromJson | toRawJson | nindent 4 }}
{{- end }}
{{- end }}
