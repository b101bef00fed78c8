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
- { path: {{ $prefix }}/push.v1.PusherService, service: {{ $push }} }
- { path: {{ $prefix }}/v1development/profiles, service: {{ $push }} }
- { path: {{ $prefix }}/opentelemetry.proto.collector.profiles.v1development.ProfilesService, service: {{ $push }} }
- { path: {{ $prefix }}/api/v1/blocks, service: {{ $compactor }} }
- { path: {{ $prefix }}/api/v1/delete, service: {{ $compactor }} }
- { path: {{ $prefix }}/api/v1/retention, service: {{ $compactor }} }
{{- end }}
- { path: {{ default "/" $prefix }}, service: {{ $query }} }
{{- end }}
