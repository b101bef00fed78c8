{{- include "flamestore.defaults" . }}
{{- if .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "flamestore.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "flamestore.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "flamestore.selectorLabels" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports:
        - port: {{ .Values.pyroscope.service.port_name }}
      {{- with .Values.networkPolicy.from }}
      from:
        {{- toYaml . | nindent 8 }}
        # The pod of `helm test`.
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: {{ include "flamestore.name" $ }}-test
              app.kubernetes.io/instance: {{ $.Release.Name }}
      {{- end }}
    # The processes among themselves: calls, and gossip over TCP and UDP.
    - from:
        - podSelector:
            matchLabels:
              {{- include "flamestore.selectorLabels" . | nindent 14 }}
      ports:
        - port: {{ .Values.pyroscope.service.port }}
        - port: {{ .Values.pyroscope.grpc.port }}
        - port: {{ .Values.pyroscope.memberlist.port }}
        - port: {{ .Values.pyroscope.memberlist.port }}
          protocol: UDP
    {{- $extra := list }}
    {{- range $component := include "flamestore.components" . | fromYamlArray }}
    {{- range (include "flamestore.settings" (dict "root" $ "role" $component) | fromYaml).service.extraPorts }}
    {{- $rule := dict "ports" (list (dict "port" (default .port .targetPort) "protocol" (default "TCP" .protocol))) }}
    {{- with dig "from" $.Values.networkPolicy.from . }}{{ $_ := set $rule "from" . }}{{ end }}
    {{- $extra = append $extra $rule }}
    {{- end }}
    {{- end }}
    {{- with uniq $extra }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
{{- end }}
