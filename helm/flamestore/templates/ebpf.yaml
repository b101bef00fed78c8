{{- include "flamestore.defaults" . }}
{{- if .Values.ebpf.enabled }}
{{- $s := .Values.ebpf }}
{{- if .Values.server.enabled }}
{{- include "flamestore.checkTenant" (dict "root" . "credential" "writer" "value" "ebpf.tenant" "tenant" (default .Values.discovery.tenant $s.tenant)) }}
{{- if and .Values.discovery.tenants $s.tenant (ne $s.tenant .Values.discovery.tenant) }}
{{- fail "with discovery.tenants, the other namespaces belong to discovery.tenant: remove ebpf.tenant" }}
{{- end }}
{{- range values .Values.discovery.tenants | uniq | sortAlpha }}
{{- include "flamestore.checkTenant" (dict "root" $ "credential" "writer" "value" "a tenant of discovery.tenants" "tenant" .) }}
{{- end }}
{{- end }}
{{- $name := printf "%s-ebpf" (include "flamestore.fullname" .) }}
{{- $server := include "flamestore.ebpfServer" . | fromYaml }}
{{- $config := mustMergeOverwrite (include "flamestore.ebpfConfig" . | fromYaml) $s.config | toYaml }}
{{- $hasAppArmorField := semverCompare ">=1.30-0" .Capabilities.KubeVersion.Version }}
{{- $context := include "flamestore.ebpfSecurityContext" . | fromYaml }}
{{- $isUnconfined := eq $context.appArmorProfile.type "Unconfined" }}
{{- if not $hasAppArmorField }}{{ $_ := unset $context "appArmorProfile" }}{{ end }}
# The profiler has its own account, so that it does not get the cloud identity with access to the bucket.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}
  namespace: {{ toYaml .Release.Namespace }}
  labels:
    {{- include "flamestore.labels" . | nindent 4 }}
{{- include "flamestore.podRights" (dict "root" . "purpose" "ebpf" "account" $name "namespaces" (list)) }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  namespace: {{ toYaml .Release.Namespace }}
  labels:
    {{- include "flamestore.labels" . | nindent 4 }}
data:
  config.yaml: |
    {{- $config | nindent 4 }}
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: {{ $name }}
  namespace: {{ toYaml .Release.Namespace }}
  labels:
    {{- include "flamestore.labels" . | nindent 4 }}
    app.kubernetes.io/component: ebpf
spec:
  selector:
    matchLabels:
      {{- include "flamestore.ebpfSelectorLabels" . | nindent 6 }}
  updateStrategy:
    type: RollingUpdate
    rollingUpdate:
      maxUnavailable: 10%
  template:
    metadata:
      annotations:
        checksum/config: {{ sha256sum $config }}
        {{- if and $isUnconfined (not $hasAppArmorField) }}
        container.apparmor.security.beta.kubernetes.io/profiler: unconfined
        {{- end }}
        {{- with $s.podAnnotations }}
        {{- include "flamestore.strings" . | nindent 8 }}
        {{- end }}
      labels:
        {{- include "flamestore.ebpfSelectorLabels" . | nindent 8 }}
    spec:
      serviceAccountName: {{ $name }}
      hostPID: true
      {{- with $s.imagePullSecrets }}
      imagePullSecrets:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with $s.priorityClassName }}
      priorityClassName: {{ . }}
      {{- end }}
      containers:
        - name: profiler
          image: {{ $s.image.repository }}:{{ $s.image.tag }}
          imagePullPolicy: {{ $s.image.pullPolicy }}
          args:
            - --config=/etc/flamestore-ebpf/config.yaml
            - --feature-gates=service.profilesSupport
          env:
            - name: NODE_NAME
              valueFrom:
                fieldRef:
                  fieldPath: spec.nodeName
            {{- with $server.token }}
            - name: FLAMESTORE_TOKEN
              valueFrom:
                secretKeyRef:
                  name: {{ toYaml . }}
                  key: writer
            {{- end }}
          # The profiler loads programs into the kernel, and reads the memory and the files of all processes.
          securityContext:
            {{- toYaml $context | nindent 12 }}
          {{- with $s.resources }}
          resources:
            {{- include "flamestore.resources" (dict "resources" . "autoscaled" false) | nindent 12 }}
          {{- end }}
          volumeMounts:
            - name: config
              mountPath: /etc/flamestore-ebpf
              readOnly: true
            - name: tracing
              mountPath: /sys/kernel/tracing
              readOnly: true
            {{- if $server.ca }}
            - name: tls
              mountPath: /etc/flamestore-tls
              readOnly: true
            {{- end }}
      volumes:
        - name: config
          configMap:
            name: {{ $name }}
        - name: tracing
          hostPath:
            path: /sys/kernel/tracing
        {{- with $server.ca }}
        - name: tls
          secret:
            secretName: {{ toYaml . }}
            items:
              - { key: ca.crt, path: ca.crt }
        {{- end }}
      nodeSelector:
        {{- include "flamestore.strings" $s.nodeSelector | nindent 8 }}
      {{- with $s.tolerations }}
      tolerations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with $s.affinity }}
      affinity:
        {{- toYaml . | nindent 8 }}
      {{- end }}
{{- end }}
