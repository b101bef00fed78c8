# The values have the same names as in Grafana Pyroscope's chart. README.md lists the differences.

global:
  # Prefix of the name of Flamestore's image.
  imageRegistry: ""

nameOverride: ""
fullnameOverride: ""

# Without a server, the release has only the eBPF profiler (docs/operations/several-clusters.md).
server:
  enabled: true
  # Without a server, the address of the Flamestore that gets the profiles, with its path prefix.
  url: ""
  # A Secret whose key writer has a token for it.
  existingSecret: ""
  # A Secret whose key ca.crt has its CA. Default: the public CAs.
  caSecret: ""

# Labels of all profiles of discovery and ebpf: {cluster: eu-1, environment: production}. No label of a pod replaces them.
labels: {}

pyroscope:
  # Pods with all roles. More than one form a cluster, which requires S3, GCS or Azure. Separate roles have their own numbers below.
  replicaCount: 1

  # The chart of a release names its image here. Otherwise, build one (docs/operations/install.md#images).
  image:
    # Prefix of the repository if global.imageRegistry is empty.
    registry: ""
    repository: flamestore
    # Default: the appVersion of the chart.
    tag: ""
    pullPolicy: IfNotPresent
  imagePullSecrets: []

  # The configuration of Flamestore. docs/reference/config.md lists the keys; the defaults of the chart are in files/config.yaml.
  structuredConfig: {}
  # The same as text with template expressions. structuredConfig overrides it.
  config: ""
  # Limits by tenant, applied without a restart: {team-a: {ingestion_rate_mb: 20}}. Without multi-tenancy, the only tenant is anonymous.
  # Limits for all tenants are in structuredConfig.limits.
  tenantOverrides: {}

  # Flags, without the dash: {log.level: debug}.
  extraArgs: {}
  # {NAME: value} or {NAME: {valueFrom: …}}. extraCustomEnvVars takes the same as a list.
  extraEnvVars: {}
  extraEnvFrom: []
  extraLabels: {}
  podAnnotations: {}
  initContainers: []
  extraContainers: []
  extraVolumes: []
  extraVolumeMounts: []

  cluster_domain: .cluster.local.
  dnsPolicy: ClusterFirst
  # Each pod then needs its own node, and the network policy does not protect it.
  hostNetwork: false

  serviceAccount:
    create: true
    name: ""
    # For a cloud identity: eks.amazonaws.com/role-arn, iam.gke.io/gcp-service-account, azure.workload.identity/client-id.
    annotations: {}

  podSecurityContext:
    runAsNonRoot: true
    runAsUser: 10001
    runAsGroup: 10001
    fsGroup: 10001
    fsGroupChangePolicy: OnRootMismatch
    seccompProfile:
      type: RuntimeDefault
  securityContext:
    allowPrivilegeEscalation: false
    readOnlyRootFilesystem: true
    capabilities:
      drop: [ALL]

  podDisruptionBudget:
    enabled: true
    maxUnavailable: 1

  service:
    type: ClusterIP
    port: 4040
    port_name: http2
    annotations: {}
    headlessAnnotations: {}
    # More ports of the Service, for OTLP or a sidecar: [{name: otlp, port: 4317}]. The network policy opens each one to its `from`, by
    # default to networkPolicy.from.
    extraPorts: []
    # appProtocol replaces the protocol that the chart declares for this port (README.md#protocols-of-the-ports).
    # Also passed to the Service: nodePort, loadBalancerIP, loadBalancerSourceRanges, loadBalancerClass, externalIPs,
    # allocateLoadBalancerNodePorts, externalTrafficPolicy, internalTrafficPolicy, trafficDistribution, ipFamilies and ipFamilyPolicy.
  grpc:
    port: 9095
    port_name: grpc
    # Pods call each other by address, which Istio's sidecars route only on a TCP port. "" declares no protocol.
    appProtocol: tcp
  memberlist:
    port: 7946
    port_name: memberlist
    appProtocol: tcp

  # The process divides the memory limit among pushes, queries and compactions.
  # `auto` is 100m of CPU, or 500m with autoscaling, and 256Mi of memory with a limit of 1Gi. It is left out if you give a request or a
  # limit for that resource.
  resources:
    requests:
      cpu: auto
      memory: auto
    limits:
      memory: auto

  persistence:
    enabled: true
    accessModes: [ReadWriteOnce]
    # A change needs the steps in docs/operations/kubernetes.md#grow-a-volume.
    size: 10Gi
    # Default: the default class of the cluster.
    storageClassName: ""
    annotations: {}
    selector: {}
    # Name of an existing claim, for a single process.
    existingClaim: ""
    extraVolumeClaimTemplates: []

  # With a workload for each role, this scales distributors, queriers and query-frontends. Enable it for other roles in `components`.
  # docs/operations/kubernetes.md has the signal of each role.
  autoscaling:
    enabled: false
    # With `enabled`, leaves the number of pods to an autoscaler of yours, such as KEDA. The values below then have no effect.
    external: false
    minReplicas: 2
    maxReplicas: 10
    targetCPUUtilizationPercentage: 70
    targetMemoryUtilizationPercentage: 0
    # Also scales by the metrics of the server. They must be in the custom metrics API, for example through prometheus-adapter.
    serverMetrics: false
    customMetrics: []
    behavior: {}

  # After a crash, the process has periodSeconds × failureThreshold to replay its log.
  startupProbe:
    periodSeconds: 1
    failureThreshold: 900
  readinessProbe:
    periodSeconds: 5
    failureThreshold: 3
  livenessProbe:
    periodSeconds: 10
    failureThreshold: 6

  # Also sets server.graceful_shutdown_timeout, the time for the last flush, unless you set that.
  terminationGracePeriodSeconds: 90
  nodeSelector: {}
  tolerations: []
  affinity: {}
  # Default: spread the pods of each role over zones and nodes if possible. The default labelSelector selects the pods of the role.
  topologySpreadConstraints: []
  priorityClassName: ""

  # Overrides of the values above for a role: {ingester: {resources: {…}}}. If a role is named, all roles get their own workload.
  components: {}

architecture:
  # Creates the Services RELEASE-write and RELEASE-read with port 80. Their names do not depend on microservices.enabled.
  deployUnifiedServices: false
  # Overrides the resources of all pods.
  overwriteResources: {}
  microservices:
    # Creates a workload for each role instead of a single process. Requires S3, GCS or Azure in structuredConfig.storage.
    enabled: false
    roles:
      distributor:
        kind: Deployment
        replicaCount: 2
        persistence: { enabled: false }
      ingester:
        kind: StatefulSet
        autoscaling: { enabled: false }
        replicaCount: 3
        terminationGracePeriodSeconds: 600
      querier:
        kind: Deployment
        replicaCount: 2
        persistence: { enabled: false }
      query-frontend:
        kind: Deployment
        replicaCount: 2
        persistence: { enabled: false }
      store-gateway:
        kind: StatefulSet
        autoscaling: { enabled: false }
        replicaCount: 2
      compactor:
        kind: StatefulSet
        autoscaling: { enabled: false }
        replicaCount: 1
        terminationGracePeriodSeconds: 120

# Scrapes the pods that have the annotations profiles.grafana.com/* (docs/operations/kubernetes.md).
discovery:
  # Gives the distributors the right to list and watch pods.
  enabled: false
  # Limits discovery and its rights to these namespaces, which must exist. Default: the whole cluster.
  namespaces: []
  # If false, grant the rights to the service account yourself.
  createRoles: true
  # With multi-tenancy, the tenants of namespaces, also for ebpf, requests and other clusters: {shop: team-a, "pay-*": payments}
  # (docs/operations/teams.md). A change needs no restart.
  tenants: {}
  # With multi-tenancy, the tenant of all other namespaces. Only for a release with a server.
  tenant: anonymous
  interval: 15s
  # Any of cpu, memory, goroutine, block, mutex and fgprof. Default: all, but no cpu in the namespaces that ebpf profiles.
  profileTypes: []
  # For each distributor. Default: derived from its memory.
  maxTargets: 0

# Reads counts of requests from Prometheus, which tell more traffic from slower code (docs/using/requests.md).
requests:
  # Its URL, such as http://prometheus-operated.monitoring:9090. Empty: off.
  from: ""
  # The requests a second. The default is for the span metrics of the OpenTelemetry Collector. It drops their label `namespace`,
  # which a scrape sets to that of the Collector.
  query: >-
    sum by (service_name, span_name, namespace, cluster, environment) (label_replace(label_replace(
    sum without (namespace) (rate(traces_span_metrics_calls_total{span_kind="SPAN_KIND_SERVER"}[3m:1m])),
    "namespace", "$1", "exported_namespace", "(.+)"),
    "namespace", "$1", "k8s_namespace_name", "(.+)"))
  # With multi-tenancy, a tenant other than discovery.tenant gets all counts. If this is empty or the same, they follow discovery.tenants.
  tenant: ""

# Runs OpenTelemetry's eBPF profiler on each node, as root in the process namespace of the host (docs/operations/kubernetes.md).
ebpf:
  enabled: false
  # The whole name; global.imageRegistry does not apply. The chart's configuration is written for this version.
  image:
    repository: docker.io/otel/opentelemetry-collector-ebpf-profiler
    tag: 0.159.0
    pullPolicy: IfNotPresent
  imagePullSecrets: []
  # With multi-tenancy, a tenant other than the server's discovery.tenant gets all profiles. If this is empty or the same, they follow
  # the server's discovery.tenants.
  tenant: ""
  # Stores only the profiles of these namespaces: [shop, "pay-*"]. The others are still taken and sent. Default: all processes.
  namespaces: []
  # Labels of pods that their profiles get: [team].
  podLabels: []
  # Overrides of the Collector's configuration: {receivers: {profiling: {samples_per_second: 50}}}.
  config: {}
  # Nodes with kernel.perf_event_paranoid above 2, the default of Debian and Ubuntu, need [SYS_ADMIN].
  extraCapabilities: []
  # Overrides of the container's security context: {privileged: true}. A list replaces that of the chart.
  securityContext: {}
  # `auto` is 100m of CPU, and 256Mi of memory with a limit of 1Gi.
  resources:
    requests:
      cpu: auto
      memory: auto
    limits:
      memory: auto
  podAnnotations: {}
  nodeSelector:
    kubernetes.io/os: linux
  tolerations:
    - operator: Exists
  affinity: {}
  priorityClassName: ""

# Leaves out the chart's user and group ids, because OpenShift assigns its own. `auto` does so if the cluster has OpenShift's API.
openShift: auto

# README.md describes credentials and TLS.
auth:
  # Requires a credential for each request. Creates the credentials writer, grafana, monitor and admin, and the secret of the cluster.
  # `auto` is true, unless you set `open` or your own auth.file. It rejects an upgrade of an open release. false is the same as `open`.
  enabled: auto
  # Lets everybody who reaches the pods push, read and delete profiles. No effect with `enabled: true`.
  # `auto` is false, unless you set `enabled: false`.
  open: auto
  # A Secret with the keys writer, grafana, monitor, admin and cluster. Default: the chart creates one. Argo CD needs this value.
  existingSecret: ""
  # With multi-tenancy, the tenants of writer and grafana. Default: all.
  tenants: []
  # These three are sections of the credentials file (docs/operations/security.md).
  credentials: []
  issuers: []
  anonymous: {}
  # The secret between pods: disabled, accept, send or require. A running cluster takes one step with each upgrade.
  cluster: require

tls:
  enabled: false
  # A Secret with the keys tls.crt, tls.key and ca.crt. Default: cert-manager issues the certificate.
  existingSecret: ""
  # An issuer of cert-manager: {kind: ClusterIssuer, name: internal}. Default: a new CA for this release.
  issuerRef: {}
  # Names for cert-manager besides those of the Services.
  dnsNames: []
  # The name in the certificate that pods and Prometheus verify. Default: FULLNAME.NAMESPACE.svc.
  serverName: ""
  # TLS on the public port and the OTLP ports: disabled, accept (plain HTTP too) or require.
  public: require
  # TLS between pods: disabled, accept, send or require. A running cluster takes one step with each upgrade.
  cluster: require

# Lets an upgrade skip steps of auth.cluster and tls.cluster. Pushes and queries can then fail until all pods are replaced.
allowClusterSplit: false

# Warns in the notes if no storage class can serve the volumes. The installation then fails without the right to list storage classes,
# which a role in a namespace cannot give.
checkStorageClasses: false

# README.md has the settings that ingress-nginx needs.
ingress:
  enabled: false
  className: ""
  annotations: {}
  labels: {}
  pathType: Prefix
  hosts: []
  tls: []

# Gateway API.
httpRoute:
  enabled: false
  annotations: {}
  labels: {}
  # The Gateway of the route. parentRefs can add others.
  gateway:
    name: ""
    namespace: ""
    sectionName: ""
  parentRefs: []
  hostnames: []
  timeouts: {}

# Restricts the ports for gRPC and gossip to the pods of this release.
networkPolicy:
  # `auto` is true if the release has a server. The profiler gets no policy.
  enabled: auto
  # Peers with access to the public port, in the syntax of `from` in a NetworkPolicy. Default: all.
  from: []
  # Opens the port of Istio's ambient mesh. Set it if the namespace has the mesh's label; the chart notices the label in extraLabels.
  istioAmbient: false

# For the Prometheus operator. Omitted if the cluster does not have it.
serviceMonitor:
  enabled: false
  labels: {}
  annotations: {}
  interval: 15s
  scrapeTimeout: 10s
  namespaceSelector: {}
  matchExpressions: []
  relabelings: []
  metricRelabelings: []
  targetLabels: []
prometheusRule:
  enabled: false
  labels: {}
  # URL of the web UI, for the links in alerts and dashboards.
  url: http://localhost:4040

# ConfigMaps for the dashboard sidecar of Grafana.
dashboards:
  enabled: false
  labels:
    grafana_dashboard: "1"
  annotations: {}

# For the data source sidecar of Grafana: a Secret with the token grafana, or a ConfigMap if the chart creates no tokens.
dataSource:
  enabled: false
  name: Flamestore
  uid: flamestore
  # With multi-tenancy, the tenant that it queries. Default: discovery.tenant.
  tenant: ""
  # Adds a data source for each of these tenants, such as "Flamestore team-a".
  tenants: []
  # Seconds that Grafana waits for an answer, at least 3. Queries end 2 seconds earlier, or at querier.timeout. Default: Grafana's 30.
  timeout: 0
  labels:
    grafana_datasource: "1"
  annotations: {}

# Additional objects, with template expressions.
extraObjects: []
