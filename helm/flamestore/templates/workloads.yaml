{{- include "flamestore.defaults" . }}
{{- if .Values.server.enabled }}
{{- range $component := include "flamestore.components" . | fromYamlArray }}
{{- $settings := include "flamestore.settings" (dict "root" $ "role" $component) | fromYaml }}
{{- include "flamestore.check" (dict "root" $ "settings" $settings) }}
{{- $_ := set $settings "kind" (default "StatefulSet" $settings.kind) }}
{{- $stateful := eq $settings.kind "StatefulSet" }}
{{- $name := include "flamestore.componentName" (dict "root" $ "component" $component) }}
{{- $running := dict }}
{{- if $.Release.IsUpgrade }}{{ $running = lookup "apps/v1" $settings.kind $.Release.Namespace $name }}{{ end }}
{{- $upgrade := dict "root" $ "name" $name "settings" $settings "running" $running }}
{{- include "flamestore.checkStages" $upgrade }}
{{- if and $stateful $running }}{{ include "flamestore.checkVolumes" $upgrade }}{{ end }}
{{- $replicas := int $settings.replicaCount | toString }}
{{- if $settings.autoscaling.enabled }}{{ $replicas = include "flamestore.keptReplicas" $upgrade }}{{ end }}
---
apiVersion: apps/v1
kind: {{ $settings.kind }}
metadata:
  name: {{ $name }}
  namespace: {{ toYaml $.Release.Namespace }}
  labels:
    {{- include "flamestore.labels" $ | nindent 4 }}
    app.kubernetes.io/component: {{ $component }}
  {{- if $settings.autoscaling.enabled }}
  annotations:
    flamestore/replicas: {{ ternary "omitted" "kept" (empty $replicas) }}
  {{- end }}
spec:
  {{- with $replicas }}
  replicas: {{ . }}
  {{- end }}
  selector:
    matchLabels:
      {{- include "flamestore.selectorLabels" $ | nindent 6 }}
      app.kubernetes.io/component: {{ $component }}
  {{- if $stateful }}
  serviceName: {{ $name }}-headless
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
  {{- else }}
  strategy:
    type: RollingUpdate
    rollingUpdate:
      maxSurge: 1
      maxUnavailable: 0
  {{- end }}
  template:
    {{- include "flamestore.pod" (dict "root" $ "component" $component "settings" $settings "running" $running) | trim | nindent 4 }}
  {{- if and $stateful $settings.persistence.enabled (not $settings.persistence.existingClaim) }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
        {{- with $settings.persistence.annotations }}
        annotations:
          {{- include "flamestore.strings" . | nindent 10 }}
        {{- end }}
      spec:
        accessModes:
          {{- toYaml $settings.persistence.accessModes | nindent 10 }}
        {{- with $settings.persistence.storageClassName }}
        storageClassName: {{ . }}
        {{- end }}
        {{- with $settings.persistence.selector }}
        selector:
          {{- toYaml . | nindent 10 }}
        {{- end }}
        resources:
          requests:
            storage: {{ include "flamestore.text" $settings.persistence.size }}
    {{- with $settings.persistence.extraVolumeClaimTemplates }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  {{- end }}
{{- end }}
{{- end }}
