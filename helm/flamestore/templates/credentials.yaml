{{- include "flamestore.defaults" . }}
{{- if .Values.server.enabled }}
{{- include "flamestore.checkWithServer" . }}
{{- include "flamestore.checkSecurity" . }}
{{- if .Values.auth.enabled }}
# The pods reload this file, so a change needs no restart.
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "flamestore.authFileSecret" . }}
  namespace: {{ toYaml .Release.Namespace }}
  labels:
    {{- include "flamestore.labels" . | nindent 4 }}
data:
  credentials.yaml: {{ include "flamestore.authFile" . | b64enc }}
{{- if not .Values.auth.existingSecret }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "flamestore.tokensSecret" . }}
  namespace: {{ toYaml .Release.Namespace }}
  labels:
    {{- include "flamestore.labels" . | nindent 4 }}
  annotations:
    # Clients have these tokens, so they outlive the release, like its volumes.
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false
{{- if include "flamestore.isOffline" . }}
# Each rendering without the cluster has new tokens. They must not replace those that the clients have: set auth.existingSecret.
immutable: true
{{- end }}
data:
  {{- include "flamestore.tokens" . | nindent 2 }}
{{- end }}
{{- end }}
{{- end }}
