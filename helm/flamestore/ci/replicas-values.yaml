# Three pods with all roles on one bucket: the simplest highly available installation. OTLP has its own port.
pyroscope:
  replicaCount: 3
  service:
    extraPorts:
      - { name: otlp, port: 4317 }
  extraArgs:
    config.expand-env: true
    distributor.otlp-grpc-endpoint: 0.0.0.0:4317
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
