{{- include "flamestore.defaults" . }}
{{- range $component := include "flamestore.components" . | fromYamlArray }}
{{- $settings := include "flamestore.settings" (dict "root" $ "role" $component) | fromYaml }}
{{- $scaling := $settings.autoscaling }}
{{- if $scaling.enabled }}
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: {{ include "flamestore.componentName" (dict "root" $ "component" $component) }}
  namespace: {{ $.Release.Namespace }}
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
    {{- with $scaling.customMetrics }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  {{- /* Grafana Pyroscope's chart has a switch between the rules. */}}
  {{- $behavior := ternary (omit $scaling.behavior "enabled") (dict) (dig "enabled" true $scaling.behavior) }}
  {{- /* Pods with a log leave one at a time. Kubernetes limits the period to 30 minutes. */}}
  {{- if has $component (list "all" "ingester") }}
  {{- $policy := dict "type" "Pods" "value" 1 "periodSeconds" (max 1 (min 1800 $settings.terminationGracePeriodSeconds)) }}
  {{- $behavior = merge $behavior (dict "scaleDown" (dict "policies" (list $policy))) }}
  {{- end }}
  {{- with $behavior }}
  behavior:
    {{- toYaml . | nindent 4 }}
  {{- end }}
{{- end }}
{{- end }}
