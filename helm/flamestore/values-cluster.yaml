# A cluster for production, sized for 100 services with 300 pods. Put the bucket, the registry and your changes
# into a second file (docs/operations/cluster.md):
#
#   helm install flamestore helm/flamestore --values helm/flamestore/values-cluster.yaml --values values.yaml

auth:
  enabled: true

# Set this to false if your rights end at the namespace.
checkStorageClasses: true

serviceMonitor:
  enabled: true
prometheusRule:
  enabled: true

pyroscope:
  structuredConfig:
    ingester:
      # Answers stay complete while an ingester is down. In return, pushes are refused while the bucket is down.
      log_copy: sync
    limits:
      retention_period: 30d
      # With multi-tenancy, set these for each tenant. 100 services send about 2.8 MiB a second, or 42 MiB if all their pods push at once.
      # ingestion_rate_mb: 10
      # ingestion_burst_size_mb: 100

  # For pods with all roles; separate roles have theirs below. Caches fill the memory limit, so the request equals it.
  resources:
    requests: { cpu: "1", memory: 2Gi }
    limits: { memory: 2Gi }

  # With DoNotSchedule, no pod would start on nodes without the label of a zone.
  topologySpreadConstraints:
    - { topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway }
    - { topologyKey: kubernetes.io/hostname, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway }

architecture:
  microservices:
    enabled: true
    # Override these in pyroscope.components.ROLE. A role that is named there starts all six, so this file names none.
    roles:
      distributor:
        resources:
          requests: { cpu: 250m, memory: 512Mi }
          limits: { memory: 512Mi }
      # Two of the three have the memory for 170 services.
      ingester:
        resources:
          requests: { cpu: 500m, memory: 2Gi }
          limits: { memory: 2Gi }
      querier:
        resources:
          requests: { cpu: 250m, memory: 1Gi }
          limits: { memory: 1Gi }
      query-frontend:
        resources:
          requests: { cpu: 250m, memory: 1Gi }
          limits: { memory: 1Gi }
      store-gateway:
        resources:
          requests: { cpu: 500m, memory: 1Gi }
          limits: { memory: 1Gi }
      compactor:
        resources:
          requests: { cpu: 250m, memory: 1Gi }
          limits: { memory: 1Gi }
