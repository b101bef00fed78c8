{{/*
Paths of the public port and the Service that answers them, the first match wins. The UI and everything that reads is at the
query-frontend.
*/}}
{{- define "flamestore.routes" -}}
{{- $push := include "flamestore.serviceOf" (dict "root" . "role" "distributor") }}
{{- $query := include "flamestore.serviceOf" (dict "root" . "role" "query-frontend") }}
{{- $compactor := include "flamestore.serviceOf" (dict "root" . "role" "compactor") }}
{{- $prefix := include "flamestore.prefix" . }}
{{- if include "flamestore.hasRoles" . }}
- { path: {{ $prefix }}/ingest, service: {{ $push }} }
- { path: {{ $prefix }}/pyroscope/ingest, service: {{ $push }} }
- { path: {{ $prefix }}/profiling/v1/input, service: {{ $push }} }
- { path: {{ $prefix }}/api/v2/profile, service: {{ $push }} }
- { path: {{ $prefix }}/push.v1.PusherService, service: {{ $push }} }
- { path: {{ $prefix }}/v1development/profiles, service: {{ $push }} }
- { path: {{ $prefix }}/opentelemetry.proto.collector.profiles.v1development.ProfilesService, service: {{ $push }} }
- { path: {{ $prefix }}/api/v1/blocks, service: {{ $compactor }} }
- { path: {{ $prefix }}/api/v1/delete, service: {{ $compactor }} }
- { path: {{ $prefix }}/api/v1/retention, service: {{ $compactor }} }
{{- end }}
- { path: {{ default "/" $prefix }}, service: {{ $query }} }
{{- end }}

{{/*
The address of the UI, if the ingress leaves no doubt of it and the values do not set it. Without ingress.tls, a load balancer may end TLS.
Call with (dict "root" $ "settings" $settings "running" $workload).
*/}}
{{- define "flamestore.externalUrl" -}}
{{- $values := .root.Values }}
{{- $ingress := $values.ingress }}
{{- if and $ingress.enabled $ingress.tls (eq (len $ingress.hosts) 1) (not $values.httpRoute.enabled) }}
{{- $host := first $ingress.hosts }}
{{- if kindIs "map" $host }}{{ $host = default "" $host.host }}{{ end }}
{{- $secured := list }}
{{- range $ingress.tls }}{{ $secured = concat $secured (default (list $host) .hosts) }}{{ end }}
{{- $hasTls := or (has $host $secured) (has (regexReplaceAll `^[^.]+` $host "*") $secured) }}
{{- $config := include "flamestore.config" .root | fromYaml }}
{{- $flags := .settings.extraArgs }}
{{- $isSet := or (pick (default (dict) $config.api) "external-url" "base-url") (pick $flags "api.external-url" "api.base-url") }}
{{- /* People may log in to running pods under another address, which is the one that their provider knows. */}}
{{- $pod := dig "spec" "template" (dict) .running | toJson }}
{{- $hasCredentials := and .running (or (contains "-auth.file=" $pod) (default (dict) $config.auth).file) }}
{{- $wouldMoveLogin := and $hasCredentials (not (contains "-api.external-url=" $pod)) }}
{{- if and $host (not (contains "*" $host)) $hasTls (not $isSet) (not $wouldMoveLogin) -}}
https://{{ $host }}{{ include "flamestore.prefix" .root }}
{{- end }}
{{- end }}
{{- end }}
