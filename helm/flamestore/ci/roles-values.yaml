# A workload for each role, with keys to an S3 server in the cluster.
architecture:
  microservices:
    enabled: true
pyroscope:
  extraArgs:
    config.expand-env: true
  extraEnvFrom:
    - secretRef:
        name: profiles-bucket
  structuredConfig:
    storage:
      backend: s3
      s3:
        endpoint: s3.storage.svc:9000
        insecure: true
        bucket_name: profiles
        access_key_id: ${ACCESS_KEY_ID}
        secret_access_key: ${SECRET_ACCESS_KEY}
networkPolicy:
  enabled: true
  from:
    - namespaceSelector: {}
ingress:
  enabled: true
  className: nginx
  # Some versions of ingress-nginx reject paths with dots if the type is Prefix.
  pathType: ImplementationSpecific
  annotations:
    # The default of 1 MiB refuses large profiles with 413. Flamestore has its own limits.
    nginx.ingress.kubernetes.io/proxy-body-size: 256m
  hosts: [profiles.example.com]
