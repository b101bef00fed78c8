{{- include "flamestore.defaults" . }}
{{- if .Values.httpRoute.enabled }}
{{- include "flamestore.requireAPI" (dict "root" . "value" "httpRoute.enabled" "api" "gateway.networking.k8s.io/v1") }}
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata:
  name: {{ include "flamestore.fullname" . }}
  namespace: {{ toYaml .Release.Namespace }}
  labels:
    {{- include "flamestore.labels" . | nindent 4 }}
    {{- with .Values.httpRoute.labels }}
    {{- include "flamestore.strings" . | nindent 4 }}
    {{- end }}
  {{- with .Values.httpRoute.annotations }}
  annotations:
    {{- include "flamestore.strings" . | nindent 4 }}
  {{- end }}
spec:
  parentRefs:
    {{- $gateway := .Values.httpRoute.gateway }}
    {{- if $gateway.name }}
    - name: {{ $gateway.name }}
      {{- with $gateway.namespace }}
      namespace: {{ . }}
      {{- end }}
      {{- with $gateway.sectionName }}
      sectionName: {{ . }}
      {{- end }}
    {{- end }}
    {{- with .Values.httpRoute.parentRefs }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  {{- with .Values.httpRoute.hostnames }}
  hostnames:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  rules:
    {{- range $route := include "flamestore.routes" . | fromYamlArray }}
    - matches:
        - path:
            type: PathPrefix
            value: {{ $route.path }}
      backendRefs:
        - name: {{ $route.service }}
          port: {{ $.Values.pyroscope.service.port }}
      {{- with $.Values.httpRoute.timeouts }}
      timeouts:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    {{- end }}
{{- end }}
