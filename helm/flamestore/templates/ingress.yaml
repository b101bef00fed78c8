{{- include "flamestore.defaults" . }}
{{- if .Values.ingress.enabled }}
{{- $routes := include "flamestore.routes" . | fromYamlArray }}
{{- $annotations := deepCopy .Values.ingress.annotations }}
{{- if eq (include "flamestore.scheme" .) "https" }}
{{- $annotations = merge $annotations (dict "nginx.ingress.kubernetes.io/backend-protocol" "HTTPS") }}
{{- end }}
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: {{ include "flamestore.fullname" . }}
  namespace: {{ toYaml .Release.Namespace }}
  labels:
    {{- include "flamestore.labels" . | nindent 4 }}
    {{- with .Values.ingress.labels }}
    {{- include "flamestore.strings" . | nindent 4 }}
    {{- end }}
  {{- with $annotations }}
  annotations:
    {{- include "flamestore.strings" . | nindent 4 }}
  {{- end }}
spec:
  {{- with .Values.ingress.className }}
  ingressClassName: {{ . }}
  {{- end }}
  {{- with .Values.ingress.tls }}
  tls:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  rules:
    {{- range $host := default (list "") .Values.ingress.hosts }}
    {{- $name := $host }}
    {{- if kindIs "map" $host }}{{ $name = $host.host }}{{ end }}
    - {{ if $name }}host: {{ $name | quote }}
      {{ end }}http:
        paths:
          {{- range $route := $routes }}
          - path: {{ $route.path }}
            pathType: {{ $.Values.ingress.pathType }}
            backend:
              service:
                name: {{ $route.service }}
                port:
                  name: {{ $.Values.pyroscope.service.port_name }}
          {{- end }}
    {{- end }}
{{- end }}
