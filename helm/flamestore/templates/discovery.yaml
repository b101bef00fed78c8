{{- include "flamestore.defaults" . }}
{{- if .Values.server.enabled }}
{{- $discovery := .Values.discovery }}
{{- $settings := include "flamestore.settings" (dict "root" . "role" (include "flamestore.componentOf" (dict "root" . "role" "distributor"))) | fromYaml }}
{{- $configured := include "flamestore.serverSetting" (dict "root" . "settings" $settings "flag" "discovery.enabled" "key" "discovery.enabled") }}
{{- if and (eq $configured "true") (not $discovery.enabled) }}
{{- fail "discovery is on in the configuration or the flags, but the pods have no token: set the chart's value discovery.enabled instead" }}
{{- end }}
{{- if and $discovery.enabled $discovery.createRoles }}
{{- $account := include "flamestore.serviceAccountName" . }}
{{- if eq $account "default" }}
{{- fail "discovery.enabled would let all pods with the service account default list pods: set pyroscope.serviceAccount.create or .name" }}
{{- end }}
{{- /* The roles keep one service account, because cloud identities trust its name. Only distributors get its token. */}}
{{- include "flamestore.podRights" (dict "root" . "purpose" "discovery" "account" $account "namespaces" $discovery.namespaces) }}
{{- end }}
{{- end }}
