{{/* Replaces `auto` in auth.enabled with true or false. Rejects an upgrade of an open release unless the values say what becomes of it. */}}
{{- define "flamestore.resolveAuth" -}}
{{- $auth := .Values.auth }}
{{- if eq (toString $auth.enabled) "auto" }}
{{- $_ := set $auth "enabled" (not (or (include "flamestore.asksForOpen" .) (include "flamestore.ownAuthFile" .))) }}
{{- if and $auth.enabled .Release.IsUpgrade }}
{{- if not (lookup "v1" "Secret" .Release.Namespace (include "flamestore.authFileSecret" .)) }}{{ include "flamestore.demandChoice" . }}{{ end }}
{{- end }}
{{- else if not (or $auth.enabled (eq (toString $auth.open) "auto")) }}
{{- /* With --reuse-values, `false` may be the default of the installed chart, which lacks the key `open`. Beside `open: false`, it is no choice either. */}}
{{- if not (or (include "flamestore.asksForOpen" .) (include "flamestore.ownAuthFile" .)) }}{{ include "flamestore.demandChoice" . }}{{ end }}
{{- end }}
{{- end }}

{{- define "flamestore.demandChoice" -}}
{{- $stage := ternary " --set auth.cluster=accept" "" (eq (include "flamestore.isCluster" .) "true") }}
{{- fail (printf `Helm finds no credentials in this release, and most SDKs drop a refused push in silence. Choose one:
  require credentials, and admit clients without one until all have a token (docs/operations/security.md#turn-credentials-on):
    --set auth.enabled=true%s --set 'auth.anonymous.roles={admin}' --set auth.anonymous.all_tenants=true
  keep the release open to everybody who reaches it:
    --set auth.open=true
If the release has credentials and Helm runs without the cluster, set only auth.enabled=true.` $stage) }}
{{- end }}

{{/* "true" if auth.open is set, as a value of the chart or as a setting of the server. */}}
{{- define "flamestore.asksForOpen" -}}
{{- $setting := include "flamestore.serverSetting" (dict "root" . "settings" .Values.pyroscope "flag" "auth.open" "key" "auth.open") }}
{{- if or (eq (toString .Values.auth.open) "true") (eq $setting "true") }}true{{ end }}
{{- end }}

{{/* The credentials file that the settings of the server name, or nothing. */}}
{{- define "flamestore.ownAuthFile" -}}
{{- include "flamestore.serverSetting" (dict "root" . "settings" .Values.pyroscope "flag" "auth.file" "key" "auth.file") }}
{{- end }}

{{/* "true" if the pods get -auth.open. Beside a credentials file, that flag opens only gossip and the calls between pods. */}}
{{- define "flamestore.isOpen" -}}
{{- if .Values.auth.enabled }}
{{- if eq .Values.auth.cluster "disabled" }}true{{ end }}
{{- else if or (include "flamestore.asksForOpen" .) (not (include "flamestore.ownAuthFile" .)) -}}
true
{{- end }}
{{- end }}

{{/* The tokens of the chart's Secret in Base64, by name. They are stored in the values, so that all templates get the same ones. */}}
{{- define "flamestore.tokens" -}}
{{- if not .Values.auth.tokens }}
{{- $existing := lookup "v1" "Secret" .Release.Namespace (include "flamestore.tokensSecret" .) | dig "data" (dict) }}
{{- $tokens := dict }}
{{- range list "admin" "cluster" "grafana" "monitor" "writer" }}
{{- $_ := set $tokens . (get $existing . | default (randAlphaNum 48 | b64enc)) }}
{{- end }}
{{- $_ := set .Values.auth "tokens" $tokens }}
{{- end }}
{{- toYaml .Values.auth.tokens }}
{{- end }}
