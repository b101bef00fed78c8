{{- include "flamestore.defaults" . }}
{{- if .Values.server.enabled }}
{{- if and (include "flamestore.hasRoles" .) .Values.pyroscope.service.nodePort }}
{{- fail "pyroscope.service.nodePort would give one port to the Services of all roles: set it in pyroscope.components.ROLE.service" }}
{{- end }}
{{- if and (include "flamestore.hasRoles" .) (pick .Values.pyroscope.service "loadBalancerIP" "externalIPs" | values | compact) }}
{{- fail "pyroscope.service.loadBalancerIP and .externalIPs would give one address to the Services of all roles: set them in pyroscope.components.ROLE.service" }}
{{- end }}
{{- range $component := include "flamestore.components" . | fromYamlArray }}
{{- $settings := include "flamestore.settings" (dict "root" $ "role" $component) | fromYaml }}
{{- $name := include "flamestore.componentName" (dict "root" $ "component" $component) }}
{{- $protocol := include "flamestore.publicProtocol" (dict "root" $ "settings" $settings) }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  namespace: {{ toYaml $.Release.Namespace }}
  labels:
    {{- include "flamestore.labels" $ | nindent 4 }}
    app.kubernetes.io/component: {{ $component }}
  {{- with $settings.service.annotations }}
  annotations:
    {{- include "flamestore.strings" . | nindent 4 }}
  {{- end }}
spec:
  type: {{ $settings.service.type }}
  {{- with pick $settings.service "allocateLoadBalancerNodePorts" "externalIPs" "externalTrafficPolicy" "internalTrafficPolicy" "ipFamilies"
      "ipFamilyPolicy" "loadBalancerClass" "loadBalancerIP" "loadBalancerSourceRanges" "trafficDistribution" }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
  selector:
    {{- include "flamestore.selectorLabels" $ | nindent 4 }}
    app.kubernetes.io/component: {{ $component }}
  ports:
    - name: {{ $settings.service.port_name }}
      port: {{ $settings.service.port }}
      targetPort: {{ $settings.service.port_name }}
      {{- with $protocol }}
      appProtocol: {{ quote . }}
      {{- end }}
      {{- with pick $settings.service "nodePort" }}
      {{- toYaml . | nindent 6 }}
      {{- end }}
    {{- range $settings.service.extraPorts }}
    {{- list (omit . "from") | toYaml | nindent 4 }}
    {{- end }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-headless
  namespace: {{ toYaml $.Release.Namespace }}
  labels:
    {{- include "flamestore.labels" $ | nindent 4 }}
    app.kubernetes.io/component: {{ $component }}
    # Prometheus finds each pod by the other Service.
    prometheus.io/service-monitor: "false"
  {{- with $settings.service.headlessAnnotations }}
  annotations:
    {{- include "flamestore.strings" . | nindent 4 }}
  {{- end }}
spec:
  type: ClusterIP
  clusterIP: None
  selector:
    {{- include "flamestore.selectorLabels" $ | nindent 4 }}
    app.kubernetes.io/component: {{ $component }}
  ports:
    - name: {{ $settings.service.port_name }}
      port: {{ $settings.service.port }}
      targetPort: {{ $settings.service.port_name }}
      {{- with $protocol }}
      appProtocol: {{ quote . }}
      {{- end }}
    - name: {{ $settings.grpc.port_name }}
      port: {{ $settings.grpc.port }}
      targetPort: {{ $settings.grpc.port_name }}
      {{- with $settings.grpc.appProtocol }}
      appProtocol: {{ quote . }}
      {{- end }}
{{- end }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "flamestore.fullname" . }}-memberlist
  namespace: {{ toYaml .Release.Namespace }}
  labels:
    {{- include "flamestore.labels" . | nindent 4 }}
    prometheus.io/service-monitor: "false"
spec:
  type: ClusterIP
  clusterIP: None
  # Members find each other before any of them is ready.
  publishNotReadyAddresses: true
  selector:
    {{- include "flamestore.selectorLabels" . | nindent 4 }}
  ports:
    - name: {{ .Values.pyroscope.memberlist.port_name }}
      port: {{ .Values.pyroscope.memberlist.port }}
      targetPort: {{ .Values.pyroscope.memberlist.port_name }}
      {{- with .Values.pyroscope.memberlist.appProtocol }}
      appProtocol: {{ quote . }}
      {{- end }}
{{- if .Values.architecture.deployUnifiedServices }}
{{- range $name, $role := dict "write" "distributor" "read" "query-frontend" }}
{{- $component := include "flamestore.componentOf" (dict "root" $ "role" $role) }}
{{- $settings := include "flamestore.settings" (dict "root" $ "role" $component) | fromYaml }}
---
# The same address for a single process and for roles.
apiVersion: v1
kind: Service
metadata:
  name: {{ $.Release.Name }}-{{ $name }}
  namespace: {{ toYaml $.Release.Namespace }}
  labels:
    {{- include "flamestore.labels" $ | nindent 4 }}
    prometheus.io/service-monitor: "false"
spec:
  type: ClusterIP
  selector:
    {{- include "flamestore.selectorLabels" $ | nindent 4 }}
    app.kubernetes.io/component: {{ $component }}
  ports:
    - name: {{ $.Values.pyroscope.service.port_name }}
      port: 80
      targetPort: {{ $.Values.pyroscope.service.port_name }}
      {{- with include "flamestore.publicProtocol" (dict "root" $ "settings" $settings) }}
      appProtocol: {{ quote . }}
      {{- end }}
{{- end }}
{{- end }}
{{- end }}
