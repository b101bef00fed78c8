# Flamestore as a single process, with Grafana and Prometheus:
#
#     deploy/compose/create-credentials    # once
#     docker compose --file deploy/compose/compose.yaml up --detach --build
#
# Push to http://localhost:4040, and open Grafana at http://localhost:3000. With FLAMESTORE_LISTEN=0.0.0.0, other machines can reach
# port 4040. With FLAMESTORE_IMAGE=NAME, this image is used; leave out --build.
name: flamestore

services:
  flamestore:
    image: ${FLAMESTORE_IMAGE:-flamestore:latest}
    build:
      context: ../..
      dockerfile: deploy/docker/Dockerfile
    command: -config.file=/etc/pyroscope/config.yaml ${FLAMESTORE_AUTH_FLAGS:?run create-credentials}
    ports:
      - "${FLAMESTORE_LISTEN:-127.0.0.1}:4040:4040"
    volumes:
      - ./secrets/auth:/etc/flamestore-auth:ro
      - flamestore:/data
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    # Profiles that are not flushed in this time stay in the log.
    stop_grace_period: 1m
    restart: unless-stopped

  # It has no login, so its port is not published. Grafana shows its metrics and alerts.
  prometheus:
    image: docker.io/prom/prometheus:v3.14.0
    command:
      - --config.file=/etc/prometheus/prometheus.yaml
      - --storage.tsdb.path=/prometheus
      - --storage.tsdb.retention.time=15d
    volumes:
      - ../prometheus/single.yaml:/etc/prometheus/prometheus.yaml:ro
      - ../prometheus/rules:/etc/prometheus/rules:ro
      - ./secrets/auth/monitor:/etc/prometheus/token:ro
      - prometheus:/prometheus
    restart: unless-stopped

  grafana:
    image: docker.io/grafana/grafana:12.4.10
    environment:
      # Grafana reads the password only when it creates its database.
      GF_SECURITY_ADMIN_PASSWORD: ${GRAFANA_PASSWORD:?run create-credentials}
      FLAMESTORE_URL: http://flamestore:4040
      FLAMESTORE_TOKEN: ${FLAMESTORE_GRAFANA_TOKEN:?run create-credentials}
      PROMETHEUS_URL: http://prometheus:9090
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /var/lib/grafana-dashboards/profiling.json
    ports:
      - "127.0.0.1:3000:3000"
    volumes:
      - ../grafana/provisioning:/etc/grafana/provisioning:ro
      - ../grafana/dashboards:/var/lib/grafana-dashboards:ro
      - grafana-data:/var/lib/grafana
    depends_on: [flamestore, prometheus]
    restart: unless-stopped

volumes:
  flamestore:
  prometheus:
  grafana-data:
