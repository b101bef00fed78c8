{{- include "flamestore.defaults" . }}
{{- if .Values.server.enabled }}
{{- $s := .Values.pyroscope }}
{{- $https := eq (include "flamestore.scheme" .) "https" }}
# Pushes a profile of the service helm-test as an SDK would, and queries it as Grafana would.
apiVersion: v1
kind: Pod
metadata:
  name: {{ include "flamestore.fullname" . }}-test
  namespace: {{ toYaml .Release.Namespace }}
  labels:
    # Not those of the release, whose Services would lead here.
    app.kubernetes.io/name: {{ include "flamestore.name" . }}-test
    app.kubernetes.io/instance: {{ toYaml .Release.Name }}
  annotations:
    helm.sh/hook: test
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    flamestore/stacks: |
      main;work 30
      main;idle 5
spec:
  # A network plugin may take some seconds to admit a new pod.
  restartPolicy: OnFailure
  activeDeadlineSeconds: 90
  automountServiceAccountToken: false
  {{- with $s.imagePullSecrets }}
  imagePullSecrets:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  securityContext:
    {{- include "flamestore.podSecurityContext" (dict "root" . "settings" $s) | nindent 4 }}
  {{- with $s.nodeSelector }}
  nodeSelector:
    {{- include "flamestore.strings" . | nindent 4 }}
  {{- end }}
  {{- with $s.tolerations }}
  tolerations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  initContainers:
    - name: push
      image: {{ include "flamestore.image" (dict "root" . "settings" $s) }}
      imagePullPolicy: {{ $s.image.pullPolicy }}
      securityContext:
        {{- toYaml $s.securityContext | nindent 8 }}
      command: [/usr/bin/flamectl, push, /profile/stacks, --service=helm-test, --format=folded]
      env:
        {{- include "flamestore.clientEnv" (dict "root" . "role" "distributor" "credential" "writer") | nindent 8 }}
      volumeMounts:
        - name: profile
          mountPath: /profile
        {{- if $https }}
        - name: tls
          mountPath: /tls
        {{- end }}
  containers:
    - name: query
      image: {{ include "flamestore.image" (dict "root" . "settings" $s) }}
      imagePullPolicy: {{ $s.image.pullPolicy }}
      securityContext:
        {{- toYaml $s.securityContext | nindent 8 }}
      command: [/usr/bin/flamectl, query, helm-test]
      env:
        {{- include "flamestore.clientEnv" (dict "root" . "role" "query-frontend" "credential" "grafana") | nindent 8 }}
      {{- if $https }}
      volumeMounts:
        - name: tls
          mountPath: /tls
      {{- end }}
  volumes:
    - name: profile
      downwardAPI:
        items:
          - path: stacks
            fieldRef:
              fieldPath: metadata.annotations['flamestore/stacks']
    {{- if $https }}
    - name: tls
      secret:
        secretName: {{ include "flamestore.tlsSecret" . }}
        items:
          - { key: ca.crt, path: ca.crt }
    {{- end }}
{{- end }}
