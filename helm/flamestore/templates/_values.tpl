{{/*
Restores the defaults of values that are null. A section whose lines are all commented out is null, and Helm then drops its defaults.
Then decides whether the release has credentials, or checks the values for a release without a server. Each template calls this first.
*/}}
{{- define "flamestore.defaults" -}}
{{- include "flamestore.restore" (dict "values" .Values "defaults" (.Files.Get "files/defaults.yaml" | fromYaml)) }}
{{- if .Values.server.enabled }}
{{- include "flamestore.resolveAuth" . }}
{{- else }}
{{- include "flamestore.checkWithoutServer" . }}
{{- end }}
{{- end }}

{{- define "flamestore.restore" -}}
{{- /* For these keys and below them, null removes the default. */}}
{{- $removable := list "podSecurityContext" "securityContext" "resources" "labels" "maxUnavailable" "targetCPUUtilizationPercentage"
    "interval" "scrapeTimeout" "open" }}
{{- range $key, $default := .defaults }}
{{- $value := index $.values $key }}
{{- if has $key $removable }}
{{- else if kindIs "invalid" $value }}
{{- $_ := set $.values $key $default }}
{{- else if and (kindIs "map" $value) (kindIs "map" $default) }}
{{- include "flamestore.restore" (dict "values" $value "defaults" $default) }}
{{- end }}
{{- end }}
{{- end }}

{{/* A scalar as text. Helm reads numbers as floats, and would print 16777216 as 1.6777216e+07. */}}
{{- define "flamestore.text" -}}
{{- if kindIs "string" . }}{{ . }}{{ else }}{{ toJson . }}{{ end }}
{{- end }}

{{/* Labels, annotations or a node selector. Kubernetes accepts only strings as their values. */}}
{{- define "flamestore.strings" -}}
{{- $strings := dict }}
{{- range $name, $value := . }}{{ $_ := set $strings $name (include "flamestore.text" $value) }}{{ end }}
{{- toYaml $strings }}
{{- end }}

{{/*
A setting of the server: its flag in extraArgs, or its key in the configuration, or nothing.
Call with (dict "root" $ "settings" $settings "flag" "server.path-prefix" "key" "server.http_path_prefix").
*/}}
{{- define "flamestore.serverSetting" -}}
{{- if hasKey .settings.extraArgs .flag }}
{{- tpl (include "flamestore.text" (get .settings.extraArgs .flag)) .root }}
{{- else }}
{{- $value := include "flamestore.config" .root | fromYaml }}
{{- range splitList "." .key }}{{ $value = get (ternary $value (dict) (kindIs "map" $value)) . }}{{ end }}
{{- if not (kindIs "invalid" $value) }}{{ include "flamestore.text" $value }}{{ end }}
{{- end }}
{{- end }}

{{/*
Resolves `auto` in resources. A default beside a given amount could put the request above the limit, which Kubernetes rejects.
Call with (dict "resources" $resources "autoscaled" true).
*/}}
{{- define "flamestore.resources" -}}
{{- /* An autoscaler measures CPU against the request. With 100m, less than one core would fill ten pods. */}}
{{- $defaults := dict "requests" (dict "cpu" (ternary "500m" "100m" .autoscaled) "memory" "256Mi") "limits" (dict "memory" "1Gi") }}
{{- $resources := omit .resources "requests" "limits" }}
{{- range $section, $other := dict "requests" "limits" "limits" "requests" }}
{{- $amounts := dict }}
{{- range $name, $amount := default (dict) (get $.resources $section) }}
{{- if eq (toString $amount) "auto" }}
{{- $counterpart := get (default (dict) (get $.resources $other)) $name | default "auto" | toString }}
{{- $amount = ternary (index $defaults $section $name) nil (eq $counterpart "auto") }}
{{- end }}
{{- if not (kindIs "invalid" $amount) }}{{ $_ := set $amounts $name $amount }}{{ end }}
{{- end }}
{{- with $amounts }}{{ $_ := set $resources $section . }}{{ end }}
{{- end }}
{{- toYaml $resources }}
{{- end }}

{{/* The bytes of a quantity. Kubernetes rewrites quantities, for example 1.5Gi as 1536Mi, so their texts cannot be compared. */}}
{{- define "flamestore.bytes" -}}
{{- $text := include "flamestore.text" . }}
{{- $unit := regexFind "[a-zA-Z]*$" $text }}
{{- $factors := dict "" 1 "m" 1e-3 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "P" 1e15 "Ki" 0x1p10 "Mi" 0x1p20 "Gi" 0x1p30 "Ti" 0x1p40 "Pi" 0x1p50 }}
{{- mulf (trimSuffix $unit $text) (get $factors $unit) | int64 }}
{{- end }}
