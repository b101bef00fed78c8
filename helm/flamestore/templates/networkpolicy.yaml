{{- include "flamestore.defaults" . }}
{{- if .Values.server.enabled }}
{{- if .Values.networkPolicy.enabled }}
{{- $ambient := include "flamestore.isAmbient" . }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "flamestore.fullname" . }}
  namespace: {{ toYaml .Release.Namespace }}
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
        {{- if $ambient }}
        # The tunnel of the mesh carries the traffic for all ports.
        - port: 15008
        {{- end }}
      {{- with .Values.networkPolicy.from }}
      from:
        {{- toYaml . | nindent 8 }}
        # The pod of `helm test`.
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: {{ include "flamestore.name" $ }}-test
              app.kubernetes.io/instance: {{ toYaml $.Release.Name }}
        {{- if $.Values.ebpf.enabled }}
        - podSelector:
            matchLabels:
              {{- include "flamestore.ebpfSelectorLabels" $ | nindent 14 }}
        {{- end }}
        {{- if $ambient }}
        # The mesh gives these addresses to the probes of the kubelet.
        - ipBlock: { cidr: 169.254.7.127/32 }
        - ipBlock: { cidr: "fd16:9254:7127:1337:ffff:ffff:ffff:ffff/128" }
        {{- end }}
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
        {{- if $ambient }}
        - port: 15008
        {{- end }}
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
{{- end }}
