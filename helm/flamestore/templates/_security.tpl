{{/* The Secret with the tokens and the secret of the cluster. */}}
{{- define "flamestore.tokensSecret" -}}
{{- default (printf "%s-tokens" (include "flamestore.fullname" .)) .Values.auth.existingSecret }}
{{- end }}

{{/* The Secret with the credentials file. */}}
{{- define "flamestore.authFileSecret" -}}
{{- include "flamestore.fullname" . }}-auth-file
{{- end }}

{{/* The Secret with tls.crt, tls.key and ca.crt. */}}
{{- define "flamestore.tlsSecret" -}}
{{- default (printf "%s-tls" (include "flamestore.fullname" .)) .Values.tls.existingSecret }}
{{- end }}

{{/* The name in the certificate that is verified when a pod is called by its address. */}}
{{- define "flamestore.tlsServerName" -}}
{{- default (printf "%s.%s.svc" (include "flamestore.fullname" .) .Release.Namespace) .Values.tls.serverName }}
{{- end }}

{{/*
The scheme for the probes, Prometheus and the ingress. It stays http while the port accepts both, because pods without TLS may still run.
*/}}
{{- define "flamestore.scheme" -}}
{{- if and .Values.tls.enabled (eq .Values.tls.public "require") }}https{{ else }}http{{ end }}
{{- end }}

{{/*
The appProtocol of the public port, or nothing. All Services of a pod must agree on it. Call with (dict "root" $ "settings" $settings).
Without TLS, the port takes HTTP/1.1 and HTTP/2: `http` would end gRPC through a gateway, and some gateways refuse `kubernetes.io/h2c`.
A port with both TLS and plain text is `tcp`. Only Istio's sidecars need to know that, and gateways may refuse such a backend.
*/}}
{{- define "flamestore.publicProtocol" -}}
{{- $values := .root.Values }}
{{- $hasIstio := or (.root.Capabilities.APIVersions.Has "networking.istio.io/v1") (.root.Capabilities.APIVersions.Has "networking.istio.io/v1beta1") }}
{{- if kindIs "string" .settings.service.appProtocol }}
{{- .settings.service.appProtocol }}
{{- else if eq (include "flamestore.scheme" .root) "https" -}}
https
{{- else if and $values.tls.enabled (eq $values.tls.public "accept") $hasIstio (not $values.ingress.enabled) (not $values.httpRoute.enabled) -}}
tcp
{{- end }}
{{- end }}

{{/* The credentials by name. An entry of auth.credentials replaces the fields of the chart's credential of the same name. */}}
{{- define "flamestore.credentials" -}}
{{- $all := dict }}
{{- range $name, $role := dict "writer" "writer" "grafana" "reader" "admin" "admin" "monitor" "monitor" }}
{{- $entry := dict "name" $name "roles" (list $role) "secrets" (list (dict "file" $name)) }}
{{- if and $.Values.auth.tenants (has $role (list "writer" "reader")) }}
{{- $_ := set $entry "tenants" $.Values.auth.tenants }}
{{- else if ne $role "monitor" }}
{{- $_ := set $entry "all_tenants" true }}
{{- end }}
{{- $_ := set $all $name $entry }}
{{- end }}
{{- $seen := list }}
{{- range .Values.auth.credentials }}
{{- if has .name $seen }}{{ fail (printf "auth.credentials has the name %s twice" .name) }}{{ end }}
{{- $seen = append $seen .name }}
{{- $entry := default (dict) (get $all .name) }}
{{- if or (hasKey . "tenants") (hasKey . "all_tenants") }}{{ $entry = omit $entry "tenants" "all_tenants" }}{{ end }}
{{- range $key, $value := . }}{{ $_ := set $entry $key $value }}{{ end }}
{{- $_ := set $all .name $entry }}
{{- end }}
{{- toYaml $all }}
{{- end }}

{{/* The file of -auth.file. */}}
{{- define "flamestore.authFile" -}}
{{- $credentials := list }}
{{- range include "flamestore.credentials" . | fromYaml }}{{ $credentials = append $credentials . }}{{ end }}
{{- $file := dict "credentials" $credentials }}
{{- with .Values.auth.issuers }}{{ $_ := set $file "issuers" . }}{{ end }}
{{- with .Values.auth.anonymous }}{{ $_ := set $file "anonymous" . }}{{ end }}
{{- toYaml $file }}
{{- end }}

{{/* The stages of the protection between pods, by the name of their value. */}}
{{- define "flamestore.stages" -}}
auth.cluster: {{ ternary .Values.auth.cluster "disabled" .Values.auth.enabled }}
tls.cluster: {{ ternary .Values.tls.cluster "disabled" .Values.tls.enabled }}
{{- end }}

{{/* The flags for credentials and TLS, as a list. */}}
{{- define "flamestore.securityFlags" -}}
{{- $stages := include "flamestore.stages" . | fromYaml }}
{{- if .Values.auth.enabled }}
- -auth.file=/etc/flamestore-auth/credentials.yaml
{{- end }}
{{- if include "flamestore.isOpen" . }}
- -auth.open=true
{{- end }}
{{- if ne (get $stages "auth.cluster") "disabled" }}
- -cluster.secret-file=/etc/flamestore-auth/cluster
- -cluster.secret-mode={{ .Values.auth.cluster }}
{{- end }}
{{- if .Values.tls.enabled }}
{{- range $port, $mode := dict "http" .Values.tls.public "grpc" .Values.tls.cluster }}
{{- if ne $mode "disabled" }}
- -server.{{ $port }}-tls-cert-path=/etc/flamestore-tls/tls.crt
- -server.{{ $port }}-tls-key-path=/etc/flamestore-tls/tls.key
{{- if ne $mode "require" }}
- -server.{{ $port }}-tls-allow-plaintext=true
{{- end }}
{{- end }}
{{- end }}
{{- if has .Values.tls.cluster (list "send" "require") }}
- -ingester.client.tls-enabled=true
- -ingester.client.tls-ca-path=/etc/flamestore-tls/ca.crt
- -ingester.client.tls-server-name={{ include "flamestore.tlsServerName" . }}
{{- end }}
{{- end }}
{{- end }}

{{/* The security context of a pod. Call with (dict "root" $ "settings" $settings). */}}
{{- define "flamestore.podSecurityContext" -}}
{{- $context := deepCopy (default (dict) .settings.podSecurityContext) }}
{{- $mode := toString .root.Values.openShift }}
{{- if or (eq $mode "true") (and (eq $mode "auto") (.root.Capabilities.APIVersions.Has "security.openshift.io/v1")) }}
{{- $defaults := (.root.Files.Get "files/defaults.yaml" | fromYaml).pyroscope.podSecurityContext }}
{{- range list "runAsUser" "runAsGroup" "fsGroup" }}
{{- if eq (int (get $context .)) (int (get $defaults .)) }}{{ $context = omit $context . }}{{ end }}
{{- end }}
{{- end }}
{{- toYaml $context }}
{{- end }}

{{/*
Rejects a client of the chart whose credential would be refused for its tenant.
Call with (dict "root" $ "credential" "writer" "value" "ebpf.tenant" "tenant" $tenant).
*/}}
{{- define "flamestore.checkTenant" -}}
{{- $tenants := (get (include "flamestore.credentials" .root | fromYaml) .credential).tenants }}
{{- if and .root.Values.auth.enabled (include "flamestore.hasTenants" .root) $tenants (not (has .tenant $tenants)) }}
{{- fail (printf "%s is %s, but the credential %s has only the tenants %s" .value .tenant .credential (join ", " $tenants)) }}
{{- end }}
{{- end }}

{{/* Rejects values that look like protection and would have no effect. */}}
{{- define "flamestore.checkSecurity" -}}
{{- range $section, $keys := dict "auth" (list "existingSecret" "tenants" "credentials" "issuers") "tls" (list "existingSecret" "issuerRef") }}
{{- $values := get $.Values $section }}
{{- range $keys }}
{{- if and (get $values .) (not $values.enabled) }}{{ fail (printf "%s.%s has no effect without %s.enabled" $section . $section) }}{{ end }}
{{- end }}
{{- end }}
{{- if and .Values.tls.existingSecret .Values.tls.issuerRef }}{{ fail "set tls.existingSecret or tls.issuerRef, not both" }}{{ end }}
{{- if and .Values.auth.enabled (include "flamestore.ownAuthFile" .) }}
{{- fail "auth.enabled creates the credentials file: move the entries of auth.file to auth.credentials" }}
{{- end }}
{{- if and (include "flamestore.isCluster" .) (not .Values.auth.enabled) (not (include "flamestore.isOpen" .)) }}
{{- if not (include "flamestore.serverSetting" (dict "root" . "settings" .Values.pyroscope "flag" "cluster.secret-file" "key" "cluster.secret_file")) }}
{{- fail "several pods with your own auth.file need cluster.secret_file too: set that, or set auth.open=true, which lets every process join them" }}
{{- end }}
{{- end }}
{{- if and .Values.discovery.tenants (not (include "flamestore.hasTenants" .)) }}
{{- fail "discovery.tenants requires pyroscope.structuredConfig.multitenancy_enabled" }}
{{- end }}
{{- range $section := list "discovery" "requests" "ebpf" "dataSource" }}
{{- $tenant := default "anonymous" (get $.Values $section).tenant }}
{{- if and (ne $tenant "anonymous") (not (include "flamestore.multitenancy" $)) }}
{{- fail (printf "%s.tenant is %s: set pyroscope.structuredConfig.multitenancy_enabled to true, or to false to ignore it" $section $tenant) }}
{{- end }}
{{- end }}
{{- if and .Values.auth.tenants (not (include "flamestore.hasTenants" .)) }}
{{- fail "auth.tenants requires pyroscope.structuredConfig.multitenancy_enabled" }}
{{- end }}
{{- end }}

{{/*
Rejects an upgrade of a running cluster that skips a stage, because old and new pods could not call each other.
Call with (dict "root" $ "running" $workload).
*/}}
{{- define "flamestore.checkStages" -}}
{{- if and (include "flamestore.isCluster" .root) (not .root.Values.allowClusterSplit) }}
{{- $pod := dig "spec" "template" (dict) .running }}
{{- if contains "-memberlist.join=" (toJson $pod) }}
{{- $order := list "disabled" "accept" "send" "require" }}
{{- $numbers := dict "disabled" 0 "accept" 1 "send" 2 "require" 3 }}
{{- range $value, $wanted := include "flamestore.stages" .root | fromYaml }}
{{- $running := dig "metadata" "annotations" (printf "flamestore/%s" $value) "disabled" $pod }}
{{- $steps := sub (get $numbers $wanted) (get $numbers $running) }}
{{- if or (gt $steps 1) (lt $steps -1) }}
{{- $next := index $order (add (get $numbers $running) (ternary 1 -1 (gt $steps 0))) }}
{{- fail (printf "%s cannot go from %s to %s in a running cluster: upgrade with %s=%s first, or set allowClusterSplit=true, with which pushes and queries can fail until all pods are replaced" $value $running $wanted $value $next) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{/* The variables with which flamectl reaches the Service of a role. Call with (dict "root" $ "role" "distributor" "credential" "writer"). */}}
{{- define "flamestore.clientEnv" -}}
{{- $root := .root }}
{{- $scheme := include "flamestore.scheme" $root }}
{{- $tenant := "helm-test" }}
{{- $credentials := include "flamestore.credentials" $root | fromYaml }}
{{- with $credentials.grafana.tenants }}{{ $tenant = first . }}{{ end }}
{{- range reverse (default (list) $credentials.writer.tenants) }}
{{- if has . (default (list .) $credentials.grafana.tenants) }}{{ $tenant = . }}{{ end }}
{{- end -}}
- name: FLAMESTORE_URL
  value: {{ include "flamestore.url" . }}
{{- if include "flamestore.hasTenants" $root }}
- name: FLAMESTORE_TENANT
  value: {{ toYaml $tenant }}
{{- end }}
{{- if $root.Values.auth.enabled }}
- name: FLAMESTORE_TOKEN
  valueFrom:
    secretKeyRef:
      name: {{ include "flamestore.tokensSecret" $root }}
      key: {{ .credential }}
{{- end }}
{{- if eq $scheme "https" }}
- name: FLAMESTORE_TLS_CA
  value: /tls/ca.crt
{{- end }}
{{- end }}
