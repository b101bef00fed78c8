# Shared by all roles of cluster.yaml.
server:
  http_listen_port: 4040
  grpc_listen_port: 9095
api:
  # Links lead here, also those of `flamectl record`.
  external-url: http://localhost:4041
memberlist:
  bind_port: 7946
  join_members:
    - ingester-1:7946
    - ingester-2:7946
storage:
  backend: s3
  s3:
    endpoint: s3:7070
    insecure: true
    force_path_style: true
    region: us-east-1
    bucket_name: flamestore
    access_key_id: ${S3_ACCESS_KEY}
    secret_access_key: ${S3_SECRET_KEY}
pyroscopedb:
  data_path: /data
