# Values for Grafana Pyroscope's chart: every key that it knows, without pyroscope.image. Its clients have no credentials.
auth:
  open: true
global:
  imageRegistry: registry.example.com
alloy:
  enabled: true
  controller:
    replicas: 1
agent:
  enabled: false
minio:
  enabled: false
  buckets:
    - name: profiles
architecture:
  storage:
    v1: false
    v2: true
    migration:
      ingesterWeight: 1.0
      segmentWriterWeight: 1.0
      queryBackendFrom: auto
  overwriteResources: {}
  deployUnifiedServices: true
  microservices:
    enabled: false
    clusterLabelSuffix: -micro-services
    v1: {}
    v2: {}
pyroscope:
  replicaCount: 1
  disableSelfProfile: true
  cluster_domain: .cluster.local.
  nameOverride: pyroscope
  fullnameOverride: ""
  extraArgs:
    log.level: debug
  extraLabels:
    team: observability
  extraEnvVars:
    GOMEMLIMIT: 1GiB
    POD_NAME:
      valueFrom:
        fieldRef:
          fieldPath: metadata.name
  extraCustomEnvVars: {}
  extraEnvFrom: []
  podAnnotations:
    profiles.grafana.com/memory.scrape: "false"
  imagePullSecrets: []
  dnsPolicy: ClusterFirst
  rbac:
    create: true
  serviceAccount:
    create: true
    annotations: {}
    name: ""
  podSecurityContext:
    fsGroup: 10001
    runAsNonRoot: true
    runAsUser: 10001
  securityContext: {}
  podDisruptionBudget:
    enabled: true
    maxUnavailable: 1
  service:
    type: ClusterIP
    port: 4040
    port_name: http2
    scheme: HTTP
    annotations: {}
    headlessAnnotations:
      owner: observability
  memberlist:
    port: 7946
    port_name: memberlist
  grpc:
    port: 9095
    port_name: grpc
  metastore:
    port: 9099
    port_name: raft
  resources:
    limits:
      memory: 2Gi
    requests:
      cpu: 500m
      memory: 1Gi
  persistence:
    enabled: true
    accessModes: [ReadWriteOnce]
    size: 50Gi
    annotations: {}
    metastore:
      subPath: .metastore
    shared:
      enabled: true
      subPath: .shared
  extraVolumes: []
  extraVolumeMounts: []
  initContainers: []
  extraContainers: []
  nodeSelector: {}
  topologySpreadConstraints: []
  tolerations: []
  affinity: {}
  components: {}
  config: |
    {{- if .Values.minio.enabled }}
    storage:
      backend: s3
    {{- end }}
  structuredConfig:
    analytics:
      reporting_enabled: false
    pyroscopedb:
      max_block_duration: 1h
  tenantOverrides:
    anonymous:
      max_global_series_per_tenant: 20000
ingress:
  enabled: true
  className: nginx
  pathType: ImplementationSpecific
  annotations: {}
  labels: {}
  hosts:
    - pyroscope.example.com
httpRoute:
  enabled: false
  gateway:
    name: ""
    namespace: ""
    sectionName: null
  labels: {}
  annotations: {}
  hostnames: []
  timeouts: {}
serviceMonitor:
  enabled: true
  namespaceSelector: {}
  matchExpressions: []
  annotations: {}
  labels:
    release: prometheus
  interval: null
  scrapeTimeout: null
  relabelings: []
  metricRelabelings: []
  targetLabels: [app.kubernetes.io/component]
  scheme: http
  tlsConfig: null
extraObjects:
  - apiVersion: v1
    kind: ConfigMap
    metadata:
      name: '{{ include "pyroscope.fullname" . }}-about'
    data:
      owner: observability
