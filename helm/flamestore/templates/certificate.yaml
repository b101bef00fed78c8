{{- include "flamestore.defaults" . }}
{{- if and .Values.tls.enabled (not .Values.tls.existingSecret) }}
{{- include "flamestore.requireAPI" (dict "root" . "value" "tls.enabled without tls.existingSecret" "api" "cert-manager.io/v1") }}
{{- $name := include "flamestore.fullname" . }}
{{- $issuer := .Values.tls.issuerRef }}
{{- if not $issuer }}
{{- $issuer = dict "kind" "Issuer" "name" (printf "%s-ca" $name) }}
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: {{ $name }}-self-signed
  namespace: {{ toYaml .Release.Namespace }}
  labels:
    {{- include "flamestore.labels" . | nindent 4 }}
spec:
  selfSigned: {}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}-ca
  namespace: {{ toYaml .Release.Namespace }}
  labels:
    {{- include "flamestore.labels" . | nindent 4 }}
spec:
  isCA: true
  commonName: {{ $name }}-ca
  secretName: {{ $name }}-ca
  # Ten years. A renewal keeps the key, so that issued certificates stay valid.
  duration: 87600h
  privateKey:
    algorithm: ECDSA
    rotationPolicy: Never
  issuerRef:
    kind: Issuer
    name: {{ $name }}-self-signed
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: {{ $name }}-ca
  namespace: {{ toYaml .Release.Namespace }}
  labels:
    {{- include "flamestore.labels" . | nindent 4 }}
spec:
  ca:
    secretName: {{ $name }}-ca
{{- end }}
{{- $services := list }}
{{- range list "distributor" "query-frontend" "compactor" }}
{{- $services = append $services (include "flamestore.serviceOf" (dict "root" $ "role" .)) }}
{{- end }}
{{- if .Values.architecture.deployUnifiedServices }}
{{- $services = concat $services (list (printf "%s-write" .Release.Name) (printf "%s-read" .Release.Name)) }}
{{- end }}
{{- /* localhost is for kubectl port-forward, and for flamectl in a pod. */}}
{{- $names := list (include "flamestore.tlsServerName" .) "localhost" }}
{{- range $services }}
{{- $short := printf "%s.%s" . $.Release.Namespace }}
{{- $names = concat $names (list . $short (printf "%s.svc" $short) (printf "%s.svc%s" $short (trimSuffix "." $.Values.pyroscope.cluster_domain))) }}
{{- end }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}
  namespace: {{ toYaml .Release.Namespace }}
  labels:
    {{- include "flamestore.labels" . | nindent 4 }}
spec:
  secretName: {{ include "flamestore.tlsSecret" . }}
  dnsNames:
    {{- concat $names .Values.tls.dnsNames | uniq | toYaml | nindent 4 }}
  usages: [digital signature, server auth]
  privateKey:
    algorithm: ECDSA
    rotationPolicy: Always
  issuerRef:
    {{- toYaml $issuer | nindent 4 }}
{{- end }}
