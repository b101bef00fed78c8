# Each role as its own process, with an S3 server, Grafana and Prometheus:
#
#     deploy/compose/create-credentials    # once
#     docker compose --file deploy/compose/cluster.yaml up --detach --build
#
# Push to http://localhost:4040 (distributor), query http://localhost:4041 (query-frontend), and open Grafana at http://localhost:3000.
# With FLAMESTORE_LISTEN=0.0.0.0, other machines can reach the first two. With FLAMESTORE_IMAGE=NAME, this image is used; leave out --build.
name: flamestore-cluster

x-flamestore: &flamestore
  image: ${FLAMESTORE_IMAGE:-flamestore:latest}
  environment:
    S3_ACCESS_KEY: &access-key ${S3_ACCESS_KEY:-flamestore}
    S3_SECRET_KEY: &secret-key ${S3_SECRET_KEY:?run create-credentials}
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  stop_grace_period: 1m
  restart: unless-stopped
  depends_on: [s3]

services:
  distributor:
    <<: *flamestore
    # All roles use this image.
    build:
      context: ../..
      dockerfile: deploy/docker/Dockerfile
    command: -target=distributor -config.file=/etc/flamestore/cluster.yaml -config.expand-env ${FLAMESTORE_AUTH_FLAGS:?run create-credentials}
    ports:
      - "${FLAMESTORE_LISTEN:-127.0.0.1}:4040:4040"
    volumes:
      - ./cluster-config.yaml:/etc/flamestore/cluster.yaml:ro
      - &credentials ./secrets/auth:/etc/flamestore-auth:ro
      - distributor:/data

  # Each ingester needs its own volume: the volume has the log of profiles that are not in blocks yet.
  ingester-1:
    <<: *flamestore
    hostname: ingester-1
    command: -target=ingester -config.file=/etc/flamestore/cluster.yaml -config.expand-env ${FLAMESTORE_AUTH_FLAGS:?run create-credentials}
    volumes:
      - ./cluster-config.yaml:/etc/flamestore/cluster.yaml:ro
      - *credentials
      - ingester-1:/data

  ingester-2:
    <<: *flamestore
    hostname: ingester-2
    command: -target=ingester -config.file=/etc/flamestore/cluster.yaml -config.expand-env ${FLAMESTORE_AUTH_FLAGS:?run create-credentials}
    volumes:
      - ./cluster-config.yaml:/etc/flamestore/cluster.yaml:ro
      - *credentials
      - ingester-2:/data

  querier:
    <<: *flamestore
    command: -target=querier -config.file=/etc/flamestore/cluster.yaml -config.expand-env ${FLAMESTORE_AUTH_FLAGS:?run create-credentials}
    volumes:
      - ./cluster-config.yaml:/etc/flamestore/cluster.yaml:ro
      - *credentials
      - querier:/data

  query-frontend:
    <<: *flamestore
    command: -target=query-frontend -config.file=/etc/flamestore/cluster.yaml -config.expand-env ${FLAMESTORE_AUTH_FLAGS:?run create-credentials}
    ports:
      - "${FLAMESTORE_LISTEN:-127.0.0.1}:4041:4040"
    volumes:
      - ./cluster-config.yaml:/etc/flamestore/cluster.yaml:ro
      - *credentials
      - query-frontend:/data

  store-gateway:
    <<: *flamestore
    hostname: store-gateway
    command: -target=store-gateway -config.file=/etc/flamestore/cluster.yaml -config.expand-env ${FLAMESTORE_AUTH_FLAGS:?run create-credentials}
    volumes:
      - ./cluster-config.yaml:/etc/flamestore/cluster.yaml:ro
      - *credentials
      - store-gateway:/data

  compactor:
    <<: *flamestore
    hostname: compactor
    command: -target=compactor -config.file=/etc/flamestore/cluster.yaml -config.expand-env ${FLAMESTORE_AUTH_FLAGS:?run create-credentials}
    volumes:
      - ./cluster-config.yaml:/etc/flamestore/cluster.yaml:ro
      - *credentials
      - compactor:/data

  s3:
    image: docker.io/versity/versitygw:v1.8.0
    command: [--port, ":7070", posix, /buckets]
    environment:
      ROOT_ACCESS_KEY: *access-key
      ROOT_SECRET_KEY: *secret-key
    volumes:
      # The mounted directory is the bucket.
      - s3:/buckets/flamestore
    restart: unless-stopped

  # It has no login, so its port is not published. Grafana shows its metrics and alerts.
  prometheus:
    image: docker.io/prom/prometheus:v3.14.0
    command:
      - --config.file=/etc/prometheus/prometheus.yaml
      - --storage.tsdb.path=/prometheus
      - --storage.tsdb.retention.time=15d
    volumes:
      - ../prometheus/cluster.yaml:/etc/prometheus/prometheus.yaml:ro
      - ../prometheus/rules:/etc/prometheus/rules:ro
      - ./secrets/auth/monitor:/etc/prometheus/token:ro
      - prometheus:/prometheus
    restart: unless-stopped

  grafana:
    image: docker.io/grafana/grafana:12.4.10
    environment:
      # Grafana reads the password only when it creates its database.
      GF_SECURITY_ADMIN_PASSWORD: ${GRAFANA_PASSWORD:?run create-credentials}
      FLAMESTORE_URL: http://query-frontend:4040
      FLAMESTORE_TOKEN: ${FLAMESTORE_GRAFANA_TOKEN:?run create-credentials}
      PROMETHEUS_URL: http://prometheus:9090
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /var/lib/grafana-dashboards/profiling.json
    ports:
      - "127.0.0.1:3000:3000"
    volumes:
      - ../grafana/provisioning:/etc/grafana/provisioning:ro
      - ../grafana/dashboards:/var/lib/grafana-dashboards:ro
      - grafana-data:/var/lib/grafana
    depends_on: [query-frontend, prometheus]
    restart: unless-stopped

volumes:
  distributor:
  ingester-1:
  ingester-2:
  querier:
  query-frontend:
  store-gateway:
  compactor:
  s3:
  prometheus:
  grafana-data:
