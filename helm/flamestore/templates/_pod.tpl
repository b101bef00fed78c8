{{/*
The pod template of a component. Call with (dict "root" $ "component" "ingester" "settings" $settings "running" $workload).
*/}}
{{- define "flamestore.pod" -}}
{{- $root := .root }}
{{- $component := .component }}
{{- $s := .settings }}
{{- $cluster := include "flamestore.isCluster" $root }}
{{- $https := eq (include "flamestore.scheme" $root) "https" }}
{{- $isDistributor := has $component (list "all" "distributor") }}
{{- $discovers := and $root.Values.discovery.enabled $isDistributor }}
{{- $runtimeFiles := list "/etc/pyroscope/overrides/overrides.yaml" }}
{{- if and $isDistributor (include "flamestore.reloadsTenants" $root) }}
{{- $runtimeFiles = append $runtimeFiles "/etc/pyroscope/overrides/tenants.yaml" }}
{{- end }}
metadata:
  annotations:
    checksum/config: {{ include "flamestore.configChecksum" $root }}
    {{- range $value, $stage := include "flamestore.stages" $root | fromYaml }}
    {{- if ne $stage "disabled" }}
    flamestore/{{ $value }}: {{ $stage }}
    {{- end }}
    {{- end }}
    {{- with include "flamestore.podAnnotations" $s | fromYaml }}
    {{- include "flamestore.strings" . | nindent 4 }}
    {{- end }}
  labels:
    {{- include "flamestore.selectorLabels" $root | nindent 4 }}
    app.kubernetes.io/component: {{ $component }}
    {{- range $name, $value := $s.extraLabels }}
    {{ $name }}: {{ include "flamestore.text" $value | quote }}
    {{- end }}
spec:
  serviceAccountName: {{ include "flamestore.serviceAccountName" $root }}
  automountServiceAccountToken: false
  {{- with $s.imagePullSecrets }}
  imagePullSecrets:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  securityContext:
    {{- include "flamestore.podSecurityContext" . | nindent 4 }}
  terminationGracePeriodSeconds: {{ int $s.terminationGracePeriodSeconds }}
  {{- if $s.hostNetwork }}
  hostNetwork: true
  {{- end }}
  {{- /* With ClusterFirst, a pod in the network of the host cannot resolve the names of Services. */}}
  dnsPolicy: {{ ternary "ClusterFirstWithHostNet" $s.dnsPolicy (and $s.hostNetwork (eq $s.dnsPolicy "ClusterFirst")) }}
  {{- with $s.priorityClassName }}
  priorityClassName: {{ . }}
  {{- end }}
  {{- with $s.initContainers }}
  initContainers:
    {{- tpl (toYaml .) $root | nindent 4 }}
  {{- end }}
  containers:
    - name: {{ ternary "flamestore" $component (eq $component "all") }}
      image: {{ include "flamestore.image" . }}
      imagePullPolicy: {{ $s.image.pullPolicy }}
      securityContext:
        {{- toYaml $s.securityContext | nindent 8 }}
      args:
        - -target={{ $component }}
        - -config.file=/etc/flamestore/config.yaml
        - -runtime-config.file={{ join ", " $runtimeFiles }}
        - -server.http-listen-port={{ $s.service.port }}
        - -server.grpc-listen-port={{ $s.grpc.port }}
        {{- with include "flamestore.shutdownTimeout" . }}
        - -server.graceful-shutdown-timeout={{ . }}
        {{- end }}
        {{- with include "flamestore.externalUrl" . }}
        - -api.external-url={{ . }}
        {{- end }}
        - -memberlist.bind-port={{ $s.memberlist.port }}
        {{- if $cluster }}
        - -memberlist.cluster-label={{ $root.Release.Namespace }}-{{ include "flamestore.fullname" $root }}
        - -memberlist.join=dns+{{ include "flamestore.fullname" $root }}-memberlist.{{ $root.Release.Namespace }}.svc{{ $s.cluster_domain }}:{{ $s.memberlist.port }}
        - -ingester.availability-zone=$(AVAILABILITY_ZONE)
        {{- end }}
        {{- with include "flamestore.securityFlags" $root | trim }}
        {{- . | nindent 8 }}
        {{- end }}
        {{- range $flag, $value := $s.extraArgs }}
        - {{ printf "-%s=%s" $flag (tpl (include "flamestore.text" $value) $root) | quote }}
        {{- end }}
      env:
        - name: FLAMESTORE_URL
          value: {{ ternary "https://localhost" "http://127.0.0.1" $https }}:{{ $s.service.port }}{{ include "flamestore.prefix" $root }}
        {{- if $https }}
        - name: FLAMESTORE_TLS_CA
          value: /etc/flamestore-tls/ca.crt
        {{- end }}
        {{- if $cluster }}
        # Kubernetes copies this label from the node since 1.35; before, the value is empty.
        - name: AVAILABILITY_ZONE
          valueFrom:
            fieldRef:
              fieldPath: metadata.labels['topology.kubernetes.io/zone']
        {{- end }}
        {{- range $name, $value := $s.extraEnvVars }}
        - name: {{ $name }}
          {{- if kindIs "map" $value }}
          {{- tpl (toYaml $value) $root | nindent 10 }}
          {{- else }}
          value: {{ tpl (include "flamestore.text" $value) $root | quote }}
          {{- end }}
        {{- end }}
        {{- with $s.extraCustomEnvVars }}
        {{- tpl (toYaml .) $root | nindent 8 }}
        {{- end }}
      {{- with $s.extraEnvFrom }}
      envFrom:
        {{- tpl (toYaml .) $root | nindent 8 }}
      {{- end }}
      ports:
        - name: {{ $s.service.port_name }}
          containerPort: {{ $s.service.port }}
        - name: {{ $s.grpc.port_name }}
          containerPort: {{ $s.grpc.port }}
        - name: {{ $s.memberlist.port_name }}
          containerPort: {{ $s.memberlist.port }}
      startupProbe:
        httpGet:
          path: {{ include "flamestore.prefix" $root }}/ready
          port: {{ $s.service.port_name }}
          {{- if $https }}
          scheme: HTTPS
          {{- end }}
        {{- toYaml $s.startupProbe | nindent 8 }}
      readinessProbe:
        httpGet:
          path: {{ include "flamestore.prefix" $root }}/ready
          port: {{ $s.service.port_name }}
          {{- if $https }}
          scheme: HTTPS
          {{- end }}
        {{- toYaml $s.readinessProbe | nindent 8 }}
      # A process that is not ready, for example while the bucket refuses writes, is not helped by a restart.
      livenessProbe:
        tcpSocket:
          port: {{ $s.service.port_name }}
        {{- toYaml $s.livenessProbe | nindent 8 }}
      {{- with coalesce $root.Values.architecture.overwriteResources $s.resources }}
      resources:
        {{- include "flamestore.resources" (dict "resources" . "autoscaled" $s.autoscaling.enabled) | nindent 8 }}
      {{- end }}
      volumeMounts:
        - name: config
          mountPath: /etc/flamestore
          readOnly: true
        - name: overrides
          mountPath: /etc/pyroscope/overrides
          readOnly: true
        - name: data
          mountPath: /data
        {{- range $name := list "auth" "tls" }}
        {{- if (get $root.Values $name).enabled }}
        - name: flamestore-{{ $name }}
          mountPath: /etc/flamestore-{{ $name }}
          readOnly: true
        {{- end }}
        {{- end }}
        {{- if $discovers }}
        - name: flamestore-discovery
          mountPath: /etc/flamestore-discovery
          readOnly: true
        {{- end }}
        {{- with $s.extraVolumeMounts }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    {{- with $s.extraContainers }}
    {{- tpl (toYaml .) $root | nindent 4 }}
    {{- end }}
  volumes:
    - name: config
      configMap:
        name: {{ include "flamestore.fullname" $root }}-config
    - name: overrides
      configMap:
        name: {{ include "flamestore.fullname" $root }}-overrides
    {{- if or (not $s.persistence.enabled) (eq $s.kind "Deployment") }}
    - name: data
      emptyDir: {}
    {{- else if $s.persistence.existingClaim }}
    - name: data
      persistentVolumeClaim:
        claimName: {{ $s.persistence.existingClaim }}
    {{- end }}
    {{- if $root.Values.auth.enabled }}
    - name: flamestore-auth
      projected:
        sources:
          - secret:
              name: {{ include "flamestore.tokensSecret" $root }}
          - secret:
              name: {{ include "flamestore.authFileSecret" $root }}
    {{- end }}
    {{- if $root.Values.tls.enabled }}
    - name: flamestore-tls
      secret:
        secretName: {{ include "flamestore.tlsSecret" $root }}
    {{- end }}
    {{- if $discovers }}
    {{- /* automountServiceAccountToken would give the token to sidecars too. */}}
    - name: flamestore-discovery
      projected:
        sources:
          - serviceAccountToken:
              path: token
          - configMap:
              name: kube-root-ca.crt
    {{- end }}
    {{- with $s.extraVolumes }}
    {{- tpl (toYaml .) $root | nindent 4 }}
    {{- end }}
  {{- with $s.nodeSelector }}
  nodeSelector:
    {{- include "flamestore.strings" . | nindent 4 }}
  {{- end }}
  {{- with $s.tolerations }}
  tolerations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- with $s.affinity }}
  affinity:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- $spread := $s.topologySpreadConstraints }}
  {{- if and $cluster (not $spread) }}
  {{- range $key := list "topology.kubernetes.io/zone" "kubernetes.io/hostname" }}
  {{- $spread = append $spread (dict "maxSkew" 1 "topologyKey" $key "whenUnsatisfiable" "ScheduleAnyway") }}
  {{- end }}
  {{- end }}
  {{- with $spread }}
  {{- $selector := include "flamestore.selectorLabels" $root | fromYaml | merge (dict "app.kubernetes.io/component" $component) }}
  topologySpreadConstraints:
    {{- range . }}
    {{- if not (hasKey . "labelSelector") }}{{ $_ := set . "labelSelector" (dict "matchLabels" $selector) }}{{ end }}
    {{- list . | toYaml | nindent 4 }}
    {{- end }}
  {{- end }}
{{- end }}
