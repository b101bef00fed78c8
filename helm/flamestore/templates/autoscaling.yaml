{{- include "flamestore.defaults" . }}
{{- if .Values.server.enabled }}
{{- range $component := include "flamestore.components" . | fromYamlArray }}
{{- $settings := include "flamestore.settings" (dict "root" $ "role" $component) | fromYaml }}
{{- $scaling := $settings.autoscaling }}
{{- if and $scaling.enabled (not $scaling.external) }}
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: {{ include "flamestore.componentName" (dict "root" $ "component" $component) }}
  namespace: {{ toYaml $.Release.Namespace }}
  labels:
    {{- include "flamestore.labels" $ | nindent 4 }}
    app.kubernetes.io/component: {{ $component }}
spec:
  scaleTargetRef:
    apiVersion: apps/v1
    kind: {{ default "StatefulSet" $settings.kind }}
    name: {{ include "flamestore.componentName" (dict "root" $ "component" $component) }}
  minReplicas: {{ int $scaling.minReplicas }}
  maxReplicas: {{ int $scaling.maxReplicas }}
  metrics:
    {{- range $resource, $target := dict "cpu" $scaling.targetCPUUtilizationPercentage "memory" $scaling.targetMemoryUtilizationPercentage }}
    {{- if int $target }}
    - type: Resource
      resource:
        name: {{ $resource }}
        target:
          type: Utilization
          averageUtilization: {{ int $target }}
    {{- end }}
    {{- end }}
    {{- if $scaling.serverMetrics }}
    {{- range $metric, $target := include "flamestore.scalingMetrics" (dict "root" $ "component" $component "settings" $settings) | fromYaml }}
    - type: Pods
      pods:
        metric:
          name: {{ $metric }}
        target:
          type: AverageValue
          averageValue: {{ quote $target }}
    {{- end }}
    {{- end }}
    {{- with $scaling.customMetrics }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  {{- /* Grafana Pyroscope's chart has a switch between the rules. */}}
  {{- $behavior := ternary (omit $scaling.behavior "enabled") (dict) (dig "enabled" true $scaling.behavior) }}
  {{- $defaults := include "flamestore.scalingBehavior" (dict "component" $component "settings" $settings) | fromYaml }}
  {{- /* Rules for shrinking in the values ask for it. */}}
  {{- if and $behavior.scaleDown $defaults.scaleDown }}{{ $_ := unset $defaults.scaleDown "selectPolicy" }}{{ end }}
  {{- with mustMergeOverwrite $defaults $behavior }}
  behavior:
    {{- toYaml . | nindent 4 }}
  {{- end }}
{{- end }}
{{- end }}
{{- end }}
