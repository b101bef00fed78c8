{{- include "flamestore.defaults" . }}
{{- if .Values.server.enabled }}
{{- range $component := include "flamestore.components" . | fromYamlArray }}
{{- $settings := include "flamestore.settings" (dict "root" $ "role" $component) | fromYaml }}
{{- if $settings.podDisruptionBudget.enabled }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "flamestore.componentName" (dict "root" $ "component" $component) }}
  namespace: {{ toYaml $.Release.Namespace }}
  labels:
    {{- include "flamestore.labels" $ | nindent 4 }}
    app.kubernetes.io/component: {{ $component }}
spec:
  {{- $budget := omit $settings.podDisruptionBudget "enabled" }}
  {{- /* Kubernetes takes one of the two, and there is a default for the other. */}}
  {{- if hasKey $budget "minAvailable" }}{{ $budget = omit $budget "maxUnavailable" }}{{ end }}
  {{- toYaml $budget | nindent 2 }}
  selector:
    matchLabels:
      {{- include "flamestore.selectorLabels" $ | nindent 6 }}
      app.kubernetes.io/component: {{ $component }}
{{- end }}
{{- end }}
{{- end }}
