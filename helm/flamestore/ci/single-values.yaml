# One process with a volume, watched and reachable from outside.
pyroscope:
  structuredConfig:
    limits:
      compactor_blocks_retention_period: 720h
  tenantOverrides:
    anonymous:
      ingestion_rate_mb: 20
  persistence:
    size: 20Gi
ingress:
  enabled: true
  className: nginx
  annotations:
    nginx.ingress.kubernetes.io/proxy-body-size: 256m
  hosts: [profiles.example.com]
serviceMonitor:
  enabled: true
prometheusRule:
  enabled: true
  url: https://profiles.example.com
dashboards:
  enabled: true
dataSource:
  enabled: true
