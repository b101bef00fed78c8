{{/* Grafana's data source for one tenant. Call with (dict "root" $ "tenant" $tenant "hasToken" true). */}}
{{- define "flamestore.dataSource" -}}
{{- $root := .root }}
{{- $s := $root.Values.dataSource }}
{{- $source := dict "name" $s.name "uid" $s.uid "type" "grafana-pyroscope-datasource" "access" "proxy"
    "url" (include "flamestore.url" (dict "root" $root "role" "query-frontend")) "jsonData" (dict "minStep" "15s") }}
{{- if $root.Values.auth.enabled }}
{{- /* Grafana replaces variables with those of its own environment, and $$ with $. */}}
{{- $password := "$FLAMESTORE_TOKEN" }}
{{- if .hasToken }}{{ $password = (include "flamestore.tokens" $root | fromYaml).grafana | b64dec | trim | replace "$" "$$" }}{{ end }}
{{- $_ := merge $source (dict "basicAuth" true "basicAuthUser" "grafana" "secureJsonData" (dict "basicAuthPassword" $password)) }}
{{- end }}
{{- if eq (include "flamestore.scheme" $root) "https" }}
{{- $_ := merge $source (dict "jsonData" (dict "tlsAuthWithCACert" true) "secureJsonData" (dict "tlsCACert" "$FLAMESTORE_CA")) }}
{{- end }}
{{- $headers := list }}
{{- if include "flamestore.hasTenants" $root }}
{{- $headers = append $headers (list "X-Scope-OrgID" .tenant) }}
{{- end }}
{{- with int $s.timeout }}
{{- $_ := set $source.jsonData "timeout" . }}
{{- /* The server's error must arrive before Grafana gives up. */}}
{{- $headers = append $headers (list "Connect-Timeout-Ms" (sub . 2 | mul 1000 | toString)) }}
{{- end }}
{{- /* Grafana stops reading at the first missing number. */}}
{{- range $index, $header := $headers }}
{{- $_ := set $source.jsonData (printf "httpHeaderName%d" (add1 $index)) (first $header) }}
{{- $_ := merge $source (dict "secureJsonData" (dict (printf "httpHeaderValue%d" (add1 $index)) (last $header))) }}
{{- end }}
{{- toYaml $source }}
{{- end }}

{{/* Grafana allows 40 letters, digits, `-` and `_` in a uid. A hash keeps other texts apart. */}}
{{- define "flamestore.dataSourceUID" -}}
{{- if regexMatch "^[a-zA-Z0-9_-]{1,40}$" . }}
{{- . }}
{{- else }}
{{- regexReplaceAll "[^a-zA-Z0-9_-]" . "-" | trunc 31 }}-{{ sha256sum . | trunc 8 }}
{{- end }}
{{- end }}
