---
# Source: flamestore/templates/networkpolicy.yaml
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: profiles-flamestore
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: flamestore
      app.kubernetes.io/instance: profiles
  policyTypes: [Ingress]
  ingress:
    - ports:
        - port: http2
    # The processes among themselves: calls, and gossip over TCP and UDP.
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: flamestore
              app.kubernetes.io/instance: profiles
      ports:
        - port: 4040
        - port: 9095
        - port: 7946
        - port: 7946
          protocol: UDP

---
# Source: flamestore/templates/disruption.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: profiles-flamestore
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/component: all
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: flamestore
      app.kubernetes.io/instance: profiles
      app.kubernetes.io/component: all

---
# Source: flamestore/templates/serviceaccount.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: profiles-flamestore
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
automountServiceAccountToken: false

---
# Source: flamestore/templates/credentials.yaml
# The pods reload this file, so a change needs no restart.
apiVersion: v1
kind: Secret
metadata:
  name: profiles-flamestore-auth-file
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
data:
  credentials.yaml: Y3JlZGVudGlhbHM6Ci0gYWxsX3RlbmFudHM6IHRydWUKICBuYW1lOiBhZG1pbgogIHJvbGVzOgogIC0gYWRtaW4KICBzZWNyZXRzOgogIC0gZmlsZTogYWRtaW4KLSBhbGxfdGVuYW50czogdHJ1ZQogIG5hbWU6IGdyYWZhbmEKICByb2xlczoKICAtIHJlYWRlcgogIHNlY3JldHM6CiAgLSBmaWxlOiBncmFmYW5hCi0gbmFtZTogbW9uaXRvcgogIHJvbGVzOgogIC0gbW9uaXRvcgogIHNlY3JldHM6CiAgLSBmaWxlOiBtb25pdG9yCi0gYWxsX3RlbmFudHM6IHRydWUKICBuYW1lOiB3cml0ZXIKICByb2xlczoKICAtIHdyaXRlcgogIHNlY3JldHM6CiAgLSBmaWxlOiB3cml0ZXI=
---
# Source: flamestore/templates/credentials.yaml
apiVersion: v1
kind: Secret
metadata:
  name: profiles-flamestore-tokens
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
  annotations:
    # Clients have these tokens, so they outlive the release, like its volumes.
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false
# Each rendering without the cluster has new tokens. They must not replace those that the clients have: set auth.existingSecret.
immutable: true
data:
  admin: cmFuZG9t
  cluster: cmFuZG9t
  grafana: cmFuZG9t
  monitor: cmFuZG9t
  writer: cmFuZG9t

---
# Source: flamestore/templates/datasource.yaml
apiVersion: v1
kind: Secret
metadata:
  name: profiles-flamestore-datasource
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
    grafana_datasource: "1"
# Its token must stay that of the Secret with the tokens.
immutable: true
data:
  observability-profiles-flamestore-secret.yaml: cmFuZG9t

---
# Source: flamestore/templates/config.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: profiles-flamestore-config
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
data:
  config.yaml: |
    limits:
      compactor_blocks_retention_period: 720h
    pyroscopedb:
      data_path: /data/local
    shutdown_delay: 5s
    storage:
      backend: filesystem
      filesystem:
        dir: /data/bucket
---
# Source: flamestore/templates/config.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: profiles-flamestore-overrides
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
data:
  overrides.yaml: |
    overrides:
      anonymous:
        ingestion_rate_mb: 20

---
# Source: flamestore/templates/monitoring.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: profiles-flamestore-operations-dashboard
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
    grafana_dashboard: "1"
data:
  operations.json: |
    {"annotations":{"list":[]},"description":"The health of each role of Flamestore.","editable":true,"links":[{"asDropdown":false,"icon":"dashboard","includeVars":false,"keepTime":true,"tags":["flamestore"],"targetBlank":false,"title":"Profiles","tooltip":"","type":"dashboards"}],"panels":[{"datasource":{"type":"prometheus","uid":"${prometheus}"},"description":"Processes that Prometheus can scrape.","fieldConfig":{"defaults":{"color":{"mode":"thresholds"},"thresholds":{"mode":"absolute","steps":[{"color":"green","value":null}]},"unit":"none"},"overrides":[]},"gridPos":{"h":4,"w":4,"x":0,"y":0},"id":1,"options":{"colorMode":"value","graphMode":"none","justifyMode":"auto","orientation":"auto","percentChangeColorMode":"standard","reduceOptions":{"calcs":["lastNotNull"]},"showPercentChange":false,"textMode":"auto","wideLayout":true},"targets":[{"datasource":{"type":"prometheus","uid":"${prometheus}"},"expr":"sum(up{job=~\"$job\", instance=~\"$instance\"})","instant":true,"legendFormat":"","range":false,"refId":"A"}],"title":"Processes up","type":"stat"},{"datasource":{"type":"prometheus","uid":"${prometheus}"},"description":"Profiles received.","fieldConfig":{"defaults":{"color":{"mode":"thresholds"},"thresholds":{"mode":"absolute","steps":[{"color":"green","value":null}]},"unit":"ops"},"overrides":[]},"gridPos":{"h":4,"w":4,"x":4,"y":0},"id":2,"options":{"colorMode":"value","graphMode":"none","justifyMode":"auto","orientation":"auto","percentChangeColorMode":"standard","reduceOptions":{"calcs":["lastNotNull"]},"showPercentChange":false,"textMode":"auto","wideLayout":true},"targets":[{"datasource":{"type":"prometheus","uid":"${prometheus}"},"expr":"sum(rate(pyroscope_distributor_profiles_received_total{job=~\"$job\", instance=~\"$instance\"}[$__rate_interval]))","instant":true,"legendFormat":"","range":false,"refId":"A"}],"title":"Profiles","type":"stat"},{"datasource":{"type":"prometheus","uid":"${prometheus}"},"description":"Samples that are not stored, for any reason.","fieldConfig":{"defaults":{"color":{"mode":"thresholds"},"thresholds":{"mode":"absolute","steps":[{"color":"green","value":null},{"color":"red","value":0.001}]},"unit":"ops"},"overrides":[]},"gridPos":{"h":4,"w":4,"x":8,"y":0},"id":3,"options":{"colorMode":"value","graphMode":"none","justifyMode":"auto","orientation":"auto","percentChangeColorMode":"standard","reduceOptions":{"calcs":["lastNotNull"]},"showPercentChange":false,"textMode":"auto","wideLayout":true},"targets":[{"datasource":{"type":"prometheus","uid":"${prometheus}"},"expr":"sum(rate(pyroscope_discarded_samples_total{job=~\"$job\", instance=~\"$instance\"}[$__rate_interval])) or vector(0)","instant":true,"legendFormat":"","range":false,"refId":"A"}],"title":"Refused samples","type":"stat"},{"datasource":{"type":"prometheus","uid":"${prometheus}"},"description":"Commits to the write-ahead log that failed in the last hour. Their pushes were refused.","fieldConfig":{"defaults":{"color":{"mode":"thresholds"},"thresholds":{"mode":"absolute","steps":[{"color":"green","value":null},{"color":"red","value":1}]},"unit":"none"},"overrides":[]},"gridPos":{"h":4,"w":4,"x":12,"y":0},"id":4,"options":{"colorMode":"value","graphMode":"none","justifyMode":"auto","orientation":"auto","percentChangeColorMode":"standard","reduceOptions":{"calcs":["lastNotNull"]},"showPercentChange":false,"textMode":"auto","wideLayout":true},"targets":[{"datasource":{"type":"prometheus","uid":"${prometheus}"},"expr":"sum(increase(flamestore_wal_failures_total{job=~\"$job\", instance=~\"$instance\"}[1h]))","instant":true,"legendFormat":"","range":false,"refId":"A"}],"title":"Log failures","type":"stat"},{"datasource":{"type":"prometheus","uid":"${prometheus}"},"description":"Answers go on without them.","fieldConfig":{"defaults":{"color":{"mode":"thresholds"},"thresholds":{"mode":"absolute","steps":[{"color":"green","value":null},{"color":"red","value":1}]},"unit":"none"},"overrides":[]},"gridPos":{"h":4,"w":4,"x":16,"y":0},"id":5,"options":{"colorMode":"value","graphMode":"none","justifyMode":"auto","orientation":"auto","percentChangeColorMode":"standard","reduceOptions":{"calcs":["lastNotNull"]},"showPercentChange":false,"textMode":"auto","wideLayout":true},"targets":[{"datasource":{"type":"prometheus","uid":"${prometheus}"},"expr":"(sum(flamestore_compactor_lost_blocks{job=~\"$job\", instance=~\"$instance\"}) or vector(0)) + (sum(flamestore_compactor_quarantined_blocks{job=~\"$job\", instance=~\"$instance\"}) or vector(0))","instant":true,"legendFormat":"","range":false,"refId":"A"}],"title":"Blocks lost or damaged","type":"stat"},{"datasource":{"type":"prometheus","uid":"${prometheus}"},"description":"Of all tenants.","fieldConfig":{"defaults":{"color":{"mode":"thresholds"},"thresholds":{"mode":"absolute","steps":[{"color":"green","value":null}]},"unit":"none"},"overrides":[]},"gridPos":{"h":4,"w":4,"x":20,"y":0},"id":6,"options":{"colorMode":"value","graphMode":"none","justifyMode":"auto","orientation":"auto","percentChangeColorMode":"standard","reduceOptions":{"calcs":["lastNotNull"]},"showPercentChange":false,"textMode":"auto","wideLayout":true},"targets":[{"datasource":{"type":"prometheus","uid":"${prometheus}"},"expr":"sum(pyroscope_bucket_blocks_count{job=~\"$job\", instance=~\"$instance\"}) or vector(0)","instant":true,"legendFormat":"","range":false,"refId":"A"}],"title":"Blocks in the bucket","type":"stat"},{"collapsed":false,"gridPos":{"h":1,"w":24,"x":0,"y":4},"id":7,"panels":[],"title":"Distributor","type":"row"},{"datasource":{"type":"prometheus","uid":"${prometheus}"},"description":"Requests with profiles, by route and status.","fieldConfig":{"defaults":{"custom":{"fillOpacity":30,"lineWidth":1,"showPoints":"never","stacking":{"mode":"normal"}},"min":0,"unit":"reqps"},"overrides":[]},"gridPos":{"h":8,"w":8,"x":0,"y":5},"id":8,"options":{"legend":{"calcs":[],"displayMode":"list","placement":"bottom","showLegend":true},"tooltip":{"mode":"multi","sort":"desc"}},"targets":[{"datasource":{"type":"prometheus","uid":"${prometheus}"},"expr":"sum by (route, status_code) (rate(flamestore_requests_total{job=~\"$job\", instance=~\"$instance\", role=\"writer\"}[$__rate_interval]))","legendFormat":"{{route}} {{status_code}}","refId":"A"}],"title":"Pushes","type":"timeseries"},{"datasource":{"type":"prometheus","uid":"${prometheus}"},"description":"One push in a hundred takes longer. It is answered when it is on disk.","fieldConfig":{"defaults":{"custom":{"fillOpacity":10,"lineWidth":1,"showPoints":"never"},"min":0,"unit":"s"},"overrides":[]},"gridPos":{"h":8,"w":8,"x":8,"y":5},"id":9,"options":{"legend":{"calcs":[],"displayMode":"list","placement":"bottom","showLegend":true},"tooltip":{"mode":"multi","sort":"desc"}},"targets":[{"datasource":{"type":"prometheus","uid":"${prometheus}"},"expr":"histogram_quantile(0.99, sum by (le, route) (rate(pyroscope_request_duration_seconds_bucket{job=~\"$job\", instance=~\"$instance\"}[$__rate_interval]) and on (instance, route) flamestore_requests_total{job=~\"$job\", instance=~\"$instance\", role=\"writer\"}))","legendFormat":"{{route}}","refId":"A"}],"title":"Push duration, 99 %","type":"timeseries"},{"datasource":{"type":"prometheus","uid":"${prometheus}"},"description":"Uncompressed profiles, by type.","fieldConfig":{"defaults":{"custom":{"fillOpacity":30,"lineWidth":1,"showPoints":"never","stacking":{"mode":"normal"}},"min":0,"unit":"Bps"},"overrides":[]},"gridPos":{"h":8,"w":8,"x":16,"y":5},"id":10,"options":{"legend":{"calcs":[],"displayMode":"list","placement":"bottom","showLegend":true},"tooltip":{"mode":"multi","sort":"desc"}},"targets":[{"datasource":{"type":"prometheus","uid":"${prometheus}"},"expr":"sum by (type) (rate(pyroscope_distributor_received_decompressed_bytes_sum{job=~\"$job\", instance=~\"$instance\"}[$__rate_interval]))","legendFormat":"{{type}}","refId":"A"}],"title":"Received","type":"timeseries"},{"datasource":{"type":"prometheus","uid":"${prometheus}"},"description":"By reason and tenant; docs/reference/errors.md explains each.","fieldConfig":{"defaults":{"custom":{"fillOpacity":30,"lineWidth":1,"showPoints":"never","stacking":{"mode":"normal"}},"min":0,"unit":"ops"},"overrides":[]},"gridPos":{"h":8,"w":8,"x":0,"y":13},"id":11,"options":{"legend":{"calcs":[],"displayMode":"list","placement":"bottom","showLegend":true},"tooltip":{"mode":"multi","sort":"desc"}},"targets":[{"datasource":{"type":"prometheus","uid":"${prometheus}"},"expr":"sum by (reason, tenant) (rate(pyroscope_discarded_samples_total{job=~\"$job\", instance=~\"$instance\"}[$__rate_interval]))","legendFormat":"{{reason}} {{tenant}}","refId":"A"}],"title":"Refused samples","type":"timeseries"},{"datasource":{"type":"prometheus","uid":"${prometheus}"},"description":"Time to read a profile.","fieldConfig":{"defaults":{"custom":{"fillOpacity":10,"lineWidth":1,"showPoints":"never"},"min":0,"unit":"s"},"overrides":[]},"gridPos":{"h":8,"w":8,"x":8,"y":13},"id":12,"options":{"legend":{"calcs":[],"displayMode":"list","placement":"bottom","showLegend":true},"tooltip":{"mode":"multi","sort":"desc"}},"targets":[{"datasource":{"type":"prometheus","uid":"${prometheus}"},"expr":"histogram_quantile(0.99, sum by (le) (rate(pyroscope_distributor_parse_duration_seconds_bucket{job=~\"$job\", instance=~\"$instance\"}[$__rate_interval])))","legendFormat":"decoding","refId":"A"}],"title":"Decoding, 99 %","type":"timeseries"},{"datasource":{"type":"prometheus","uid":"${prometheus}"},"description":"Cores that each service uses according to its profiles; the ten largest.","fieldConfig":{"defaults":{"custom":{"fillOpacity":10,"lineWidth":1,"showPoints":"never"},"min":0,"unit":"none"},"overrides":[]},"gridPos":{"h":8,"w":8,"x":16,"y":13},"id":13,"options":{"legend":{"calcs":[],"displayMode":"list","placement":"bottom","showLegend":true},"tooltip":{"mode":"multi","sort":"desc"}},"targets":[{"datasource":{"type":"prometheus","uid":"${prometheus}"},"expr":"topk(10, max by (tenant, service_name) (sum by (tenant, service_name, profile_type) (rate(flamestore_profile_value_total{job=~\"$job\", instance=~\"$instance\", profile_type=~\"(process_cpu|wall):cpu:nanoseconds:.*\"}[$__rate_interval]))) / 1e9)","legendFormat":"{{service_name}}","refId":"A"}],"title":"CPU use of services","type":"timeseries"},{"collapsed":false,"gridPos":{"h":1,"w":24,"x":0,"y":21},"id":14,"panels":[],"title":"Ingester","type":"row"},{"datasource":{"type":"prometheus","uid":"${prometheus}"},"description":"The disk under the write-ahead log decides how fast a push is answered.","fieldConfig":{"defaults":{"custom":{"fillOpacity":10,"lineWidth":1,"showPoints":"never"},"min":0,"unit":"s"},"overrides":[]},"gridPos":{"h":8,"w":8,"x":0,"y":22},"id":15,"options":{"legend":{"calcs":[],"displayMode":"list","placement":"bottom","showLegend":true},"tooltip":{"mode":"multi","sort":"desc"}},"targets":[{"datasource":{"type":"prometheus","uid":"${prometheus}"},"expr":"histogram_quantile(0.99, sum by (le, instance) (rate(flamestore_wal_fsync_duration_seconds_bucket{job=~\"$job\", instance=~\"$instance\"}[$__rate_interval])))","legendFormat":"{{instance}}","refId":"A"}],"title":"Log: fsync, 99 %","type":"timeseries"},{"datasource":{"type":"prometheus","uid":"${prometheus}"},"description":"Grows while blocks cannot be written to the bucket.","fieldConfig":{"defaults":{"custom":{"fillOpacity":10,"lineWidth":1,"showPoints":"never"},"min":0,"unit":"bytes"},"overrides":[]},"gridPos":{"h":8,"w":8,"x":8,"y":22},"id":16,"options":{"legend":{"calcs":[],"displayMode":"list","placement":"bottom","showLegend":true},"tooltip":{"mode":"multi","sort":"desc"}},"targets":[{"datasource":{"type":"prometheus","uid":"${prometheus}"},"expr":"flamestore_wal_size_bytes{job=~\"$job\", instance=~\"$instance\"}","legendFormat":"{{instance}}","refId":"A"}],"title":"Log: size","type":"timeseries"},{"datasource":{"type":"prometheus","uid":"${prometheus}"},"description":"Profiles in memory that are not in blocks yet.","fieldConfig":{"defaults":{"custom":{"fillOpacity":10,"lineWidth":1,"showPoints":"never"},"min":0,"unit":"bytes"},"overrides":[]},"gridPos":{"h":8,"w":8,"x":16,"y":22},"id":17,"options":{"legend":{"calcs":[],"displayMode":"list","placement":"bottom","showLegend":true},"tooltip":{"mode":"multi","sort":"desc"}},"targets":[{"datasource":{"type":"prometheus","uid":"${prometheus}"},"expr":"sum by (instance) (pyroscope_head_size_bytes{job=~\"$job\", instance=~\"$instance\"})","legendFormat":"{{instance}}","refId":"A"}],"title":"Heads","type":"timeseries"},{"datasource":{"type":"prometheus","uid":"${prometheus}"},"description":"Counted from one cut of the heads to the next.","fieldConfig":{"defaults":{"custom":{"fillOpacity":10,"lineWidth":1,"showPoints":"never"},"min":0,"unit":"none"},"overrides":[]},"gridPos":{"h":8,"w":8,"x":0,"y":30},"id":18,"options":{"legend":{"calcs":[],"displayMode":"list","placement":"bottom","showLegend":true},"tooltip":{"mode":"multi","sort":"desc"}},"targets":[{"datasource":{"type":"prometheus","uid":"${prometheus}"},"expr":"pyroscope_tsdb_head_series{job=~\"$job\", instance=~\"$instance\"}","legendFormat":"{{instance}}","refId":"A"}],"title":"Series in memory","type":"timeseries"},{"datasource":{"type":"prometheus","uid":"${prometheus}"},"description":"From heads to the bucket. Failed ones are tried again.","fieldConfig":{"defaults":{"custom":{"fillOpacity":30,"lineWidth":1,"showPoints":"never","stacking":{"mode":"normal"}},"min":0,"unit":"ops"},"overrides":[]},"gridPos":{"h":8,"w":8,"x":8,"y":30},"id":19,"options":{"legend":{"calcs":[],"displayMode":"list","placement":"bottom","showLegend":true},"tooltip":{"mode":"multi","sort":"desc"}},"targets":[{"datasource":{"type":"prometheus","uid":"${prometheus}"},"expr":"sum by (status) (rate(pyroscope_head_flushed_blocks_total{job=~\"$job\", instance=~\"$instance\"}[$__rate_interval]))","legendFormat":"{{status}}","refId":"A"}],"title":"Blocks written","type":"timeseries"},{"datasource":{"type":"prometheus","uid":"${prometheus}"},"description":"Average of the blocks written from heads.","fieldConfig":{"defaults":{"custom":{"fillOpacity":10,"lineWidth":1,"showPoints":"never"},"min":0,"unit":"bytes"},"overrides":[]},"gridPos":{"h":8,"w":8,"x":16,"y":30},"id":20,"options":{"legend":{"calcs":[],"displayMode":"list","placement":"bottom","showLegend":true},"tooltip":{"mode":"multi","sort":"desc"}},"targets":[{"datasource":{"type":"prometheus","uid":"${prometheus}"},"expr":"sum(rate(pyroscope_head_flushed_block_size_bytes_sum{job=~\"$job\", instance=~\"$instance\"}[$__rate_interval])) / sum(rate(pyroscope_head_flushed_block_size_bytes_count{job=~\"$job\", instance=~\"$instance\"}[$__rate_interval]))","legendFormat":"average","refId":"A"}],"title":"Block size","type":"timeseries"},{"collapsed":false,"gridPos":{"h":1,"w":24,"x":0,"y":38},"id":21,"panels":[],"title":"Query-frontend and querier","type":"row"},{"datasource":{"type":"prometheus","uid":"${prometheus}"},"description":"By route and status.","fieldConfig":{"defaults":{"custom":{"fillOpacity":30,"lineWidth":1,"showPoints":"never","stacking":{"mode":"normal"}},"min":0,"unit":"reqps"},"overrides":[]},"gridPos":{"h":8,"w":8,"x":0,"y":39},"id":22,"options":{"legend":{"calcs":[],"displayMode":"list","placement":"bottom","showLegend":true},"tooltip":{"mode":"multi","sort":"desc"}},"targets":[{"datasource":{"type":"prometheus","uid":"${prometheus}"},"expr":"sum by (route, status_code) (rate(flamestore_requests_total{job=~\"$job\", instance=~\"$instance\", role=\"reader\"}[$__rate_interval]))","legendFormat":"{{route}} {{status_code}}","refId":"A"}],"title":"Queries","type":"timeseries"},{"datasource":{"type":"prometheus","uid":"${prometheus}"},"description":"One query in a hundred takes longer.","fieldConfig":{"defaults":{"custom":{"fillOpacity":10,"lineWidth":1,"showPoints":"never"},"min":0,"unit":"s"},"overrides":[]},"gridPos":{"h":8,"w":8,"x":8,"y":39},"id":23,"options":{"legend":{"calcs":[],"displayMode":"list","placement":"bottom","showLegend":true},"tooltip":{"mode":"multi","sort":"desc"}},"targets":[{"datasource":{"type":"prometheus","uid":"${prometheus}"},"expr":"histogram_quantile(0.99, sum by (le, route) (rate(pyroscope_request_duration_seconds_bucket{job=~\"$job\", instance=~\"$instance\"}[$__rate_interval]) and on (instance, route) flamestore_requests_total{job=~\"$job\", instance=~\"$instance\", role=\"reader\"}))","legendFormat":"{{route}}","refId":"A"}],"title":"Query duration, 99 %","type":"timeseries"},{"datasource":{"type":"prometheus","uid":"${prometheus}"},"description":"Queries that run, and that wait for their turn.","fieldConfig":{"defaults":{"custom":{"fillOpacity":10,"lineWidth":1,"showPoints":"never"},"min":0,"unit":"none"},"overrides":[]},"gridPos":{"h":8,"w":8,"x":16,"y":39},"id":24,"options":{"legend":{"calcs":[],"displayMode":"list","placement":"bottom","showLegend":true},"tooltip":{"mode":"multi","sort":"desc"}},"targets":[{"datasource":{"type":"prometheus","uid":"${prometheus}"},"expr":"sum(pyroscope_query_frontend_queries_in_progress{job=~\"$job\", instance=~\"$instance\"})","legendFormat":"running","refId":"A"},{"datasource":{"type":"prometheus","uid":"${prometheus}"},"expr":"sum(pyroscope_query_scheduler_queue_length{job=~\"$job\", instance=~\"$instance\"})","legendFormat":"waiting","refId":"B"}],"title":"Queue","type":"timeseries"},{"datasource":{"type":"prometheus","uid":"${prometheus}"},"description":"","fieldConfig":{"defaults":{"custom":{"fillOpacity":10,"lineWidth":1,"showPoints":"never"},"min":0,"unit":"s"},"overrides":[]},"gridPos":{"h":8,"w":8,"x":0,"y":47},"id":25,"options":{"legend":{"calcs":[],"displayMode":"list","placement":"bottom","showLegend":true},"tooltip":{"mode":"multi","sort":"desc"}},"targets":[{"datasource":{"type":"prometheus","uid":"${prometheus}"},"expr":"histogram_quantile(0.99, sum by (le) (rate(pyroscope_query_scheduler_queue_duration_seconds_bucket{job=~\"$job\", instance=~\"$instance\"}[$__rate_interval])))","legendFormat":"waiting","refId":"A"}],"title":"Time in the queue, 99 %","type":"timeseries"},{"datasource":{"type":"prometheus","uid":"${prometheus}"},"description":"Average.","fieldConfig":{"defaults":{"custom":{"fillOpacity":10,"lineWidth":1,"showPoints":"never"},"min":0,"unit":"bytes"},"overrides":[]},"gridPos":{"h":8,"w":8,"x":8,"y":47},"id":26,"options":{"legend":{"calcs":[],"displayMode":"list","placement":"bottom","showLegend":true},"tooltip":{"mode":"multi","sort":"desc"}},"targets":[{"datasource":{"type":"prometheus","uid":"${prometheus}"},"expr":"sum(rate(flamestore_query_bucket_bytes_sum{job=~\"$job\", instance=~\"$instance\"}[$__rate_interval])) / sum(rate(flamestore_query_bucket_bytes_count{job=~\"$job\", instance=~\"$instance\"}[$__rate_interval]))","legendFormat":"average","refId":"A"}],"title":"Bytes from the bucket for a query","type":"timeseries"},{"datasource":{"type":"prometheus","uid":"${prometheus}"},"description":"Share of what queries look for in each cache and find there.","fieldConfig":{"defaults":{"custom":{"fillOpacity":10,"lineWidth":1,"showPoints":"never"},"min":0,"unit":"percentunit"},"overrides":[]},"gridPos":{"h":8,"w":8,"x":16,"y":47},"id":27,"options":{"legend":{"calcs":[],"displayMode":"list","placement":"bottom","showLegend":true},"tooltip":{"mode":"multi","sort":"desc"}},"targets":[{"datasource":{"type":"prometheus","uid":"${prometheus}"},"expr":"sum by (cache) (rate(flamestore_query_cache_hits_total{job=~\"$job\", instance=~\"$instance\"}[$__rate_interval])) / sum by (cache) (rate(flamestore_query_cache_lookups_total{job=~\"$job\", instance=~\"$instance\"}[$__rate_interval]))","legendFormat":"{{cache}}","refId":"A"}],"title":"Cache hits","type":"timeseries"},{"datasource":{"type":"prometheus","uid":"${prometheus}"},"description":"Query results that lack the profiles of an ingester or a block.","fieldConfig":{"defaults":{"custom":{"fillOpacity":30,"lineWidth":1,"showPoints":"never","stacking":{"mode":"normal"}},"min":0,"unit":"reqps"},"overrides":[]},"gridPos":{"h":8,"w":24,"x":0,"y":55},"id":46,"options":{"legend":{"calcs":[],"displayMode":"list","placement":"bottom","showLegend":true},"tooltip":{"mode":"multi","sort":"desc"}},"targets":[{"datasource":{"type":"prometheus","uid":"${prometheus}"},"expr":"sum(rate(flamestore_partial_responses_total{job=~\"$job\", instance=~\"$instance\"}[$__rate_interval]))","legendFormat":"partial","refId":"A"}],"title":"Partial responses","type":"timeseries"},{"collapsed":false,"gridPos":{"h":1,"w":24,"x":0,"y":63},"id":28,"panels":[],"title":"Store-gateway and bucket","type":"row"},{"datasource":{"type":"prometheus","uid":"${prometheus}"},"description":"","fieldConfig":{"defaults":{"custom":{"fillOpacity":30,"lineWidth":1,"showPoints":"never","stacking":{"mode":"normal"}},"min":0,"unit":"reqps"},"overrides":[]},"gridPos":{"h":8,"w":8,"x":0,"y":64},"id":29,"options":{"legend":{"calcs":[],"displayMode":"list","placement":"bottom","showLegend":true},"tooltip":{"mode":"multi","sort":"desc"}},"targets":[{"datasource":{"type":"prometheus","uid":"${prometheus}"},"expr":"sum by (operation) (rate(objstore_bucket_operations_total{job=~\"$job\", instance=~\"$instance\"}[$__rate_interval]))","legendFormat":"{{operation}}","refId":"A"}],"title":"Requests to the bucket","type":"timeseries"},{"datasource":{"type":"prometheus","uid":"${prometheus}"},"description":"","fieldConfig":{"defaults":{"custom":{"fillOpacity":30,"lineWidth":1,"showPoints":"never","stacking":{"mode":"normal"}},"min":0,"unit":"reqps"},"overrides":[]},"gridPos":{"h":8,"w":8,"x":8,"y":64},"id":30,"options":{"legend":{"calcs":[],"displayMode":"list","placement":"bottom","showLegend":true},"tooltip":{"mode":"multi","sort":"desc"}},"targets":[{"datasource":{"type":"prometheus","uid":"${prometheus}"},"expr":"sum by (operation) (rate(objstore_bucket_operation_failures_total{job=~\"$job\", instance=~\"$instance\"}[$__rate_interval]))","legendFormat":"{{operation}}","refId":"A"}],"title":"Failed requests","type":"timeseries"},{"datasource":{"type":"prometheus","uid":"${prometheus}"},"description":"","fieldConfig":{"defaults":{"custom":{"fillOpacity":10,"lineWidth":1,"showPoints":"never"},"min":0,"unit":"s"},"overrides":[]},"gridPos":{"h":8,"w":8,"x":16,"y":64},"id":31,"options":{"legend":{"calcs":[],"displayMode":"list","placement":"bottom","showLegend":true},"tooltip":{"mode":"multi","sort":"desc"}},"targets":[{"datasource":{"type":"prometheus","uid":"${prometheus}"},"expr":"histogram_quantile(0.99, sum by (le, operation) (rate(objstore_bucket_operation_duration_seconds_bucket{job=~\"$job\", instance=~\"$instance\"}[$__rate_interval])))","legendFormat":"{{operation}}","refId":"A"}],"title":"Duration, 99 %","type":"timeseries"},{"datasource":{"type":"prometheus","uid":"${prometheus}"},"description":"","fieldConfig":{"defaults":{"custom":{"fillOpacity":30,"lineWidth":1,"showPoints":"never","stacking":{"mode":"normal"}},"min":0,"unit":"Bps"},"overrides":[]},"gridPos":{"h":8,"w":8,"x":0,"y":72},"id":32,"options":{"legend":{"calcs":[],"displayMode":"list","placement":"bottom","showLegend":true},"tooltip":{"mode":"multi","sort":"desc"}},"targets":[{"datasource":{"type":"prometheus","uid":"${prometheus}"},"expr":"sum by (operation) (rate(objstore_bucket_operation_transferred_bytes_sum{job=~\"$job\", instance=~\"$instance\"}[$__rate_interval]))","legendFormat":"{{operation}}","refId":"A"}],"title":"Transferred","type":"timeseries"},{"datasource":{"type":"prometheus","uid":"${prometheus}"},"description":"","fieldConfig":{"defaults":{"custom":{"fillOpacity":10,"lineWidth":1,"showPoints":"never"},"min":0,"unit":"none"},"overrides":[]},"gridPos":{"h":8,"w":8,"x":8,"y":72},"id":33,"options":{"legend":{"calcs":[],"displayMode":"list","placement":"bottom","showLegend":true},"tooltip":{"mode":"multi","sort":"desc"}},"targets":[{"datasource":{"type":"prometheus","uid":"${prometheus}"},"expr":"pyroscope_bucket_store_blocks_loaded{job=~\"$job\", instance=~\"$instance\"} > 0","legendFormat":"{{instance}}","refId":"A"}],"title":"Blocks known","type":"timeseries"},{"datasource":{"type":"prometheus","uid":"${prometheus}"},"description":"","fieldConfig":{"defaults":{"custom":{"fillOpacity":30,"lineWidth":1,"showPoints":"never","stacking":{"mode":"normal"}},"min":0,"unit":"bytes"},"overrides":[]},"gridPos":{"h":8,"w":8,"x":16,"y":72},"id":34,"options":{"legend":{"calcs":[],"displayMode":"list","placement":"bottom","showLegend":true},"tooltip":{"mode":"multi","sort":"desc"}},"targets":[{"datasource":{"type":"prometheus","uid":"${prometheus}"},"expr":"sum by (cache) (flamestore_query_cache_bytes{job=~\"$job\", instance=~\"$instance\"})","legendFormat":"{{cache}}","refId":"A"}],"title":"Caches","type":"timeseries"},{"collapsed":false,"gridPos":{"h":1,"w":24,"x":0,"y":80},"id":35,"panels":[],"title":"Compactor","type":"row"},{"datasource":{"type":"prometheus","uid":"${prometheus}"},"description":"In the bucket, by level: 0 comes from heads.","fieldConfig":{"defaults":{"custom":{"fillOpacity":30,"lineWidth":1,"showPoints":"never","stacking":{"mode":"normal"}},"min":0,"unit":"none"},"overrides":[]},"gridPos":{"h":8,"w":8,"x":0,"y":81},"id":36,"options":{"legend":{"calcs":[],"displayMode":"list","placement":"bottom","showLegend":true},"tooltip":{"mode":"multi","sort":"desc"}},"targets":[{"datasource":{"type":"prometheus","uid":"${prometheus}"},"expr":"sum by (compaction_level) (pyroscope_bucket_blocks_count{job=~\"$job\", instance=~\"$instance\"})","legendFormat":"level {{compaction_level}}","refId":"A"}],"title":"Blocks","type":"timeseries"},{"datasource":{"type":"prometheus","uid":"${prometheus}"},"description":"Blocks made, by level.","fieldConfig":{"defaults":{"custom":{"fillOpacity":30,"lineWidth":1,"showPoints":"never","stacking":{"mode":"normal"}},"min":0,"unit":"ops"},"overrides":[]},"gridPos":{"h":8,"w":8,"x":8,"y":81},"id":37,"options":{"legend":{"calcs":[],"displayMode":"list","placement":"bottom","showLegend":true},"tooltip":{"mode":"multi","sort":"desc"}},"targets":[{"datasource":{"type":"prometheus","uid":"${prometheus}"},"expr":"sum by (level) (rate(pyroscope_compactions_total{job=~\"$job\", instance=~\"$instance\"}[$__rate_interval]))","legendFormat":"level {{level}}","refId":"A"}],"title":"Compactions","type":"timeseries"},{"datasource":{"type":"prometheus","uid":"${prometheus}"},"description":"","fieldConfig":{"defaults":{"custom":{"fillOpacity":10,"lineWidth":1,"showPoints":"never"},"min":0,"unit":"s"},"overrides":[]},"gridPos":{"h":8,"w":8,"x":16,"y":81},"id":38,"options":{"legend":{"calcs":[],"displayMode":"list","placement":"bottom","showLegend":true},"tooltip":{"mode":"multi","sort":"desc"}},"targets":[{"datasource":{"type":"prometheus","uid":"${prometheus}"},"expr":"histogram_quantile(0.99, sum by (le, level) (rate(pyroscope_compaction_duration_seconds_bucket{job=~\"$job\", instance=~\"$instance\"}[$__rate_interval])))","legendFormat":"level {{level}}","refId":"A"}],"title":"Duration of a compaction, 99 %","type":"timeseries"},{"datasource":{"type":"prometheus","uid":"${prometheus}"},"description":"Compaction, and cleanup of what is past retention.","fieldConfig":{"defaults":{"custom":{"fillOpacity":10,"lineWidth":1,"showPoints":"never"},"min":0,"unit":"s"},"overrides":[]},"gridPos":{"h":8,"w":8,"x":0,"y":89},"id":39,"options":{"legend":{"calcs":[],"displayMode":"list","placement":"bottom","showLegend":true},"tooltip":{"mode":"multi","sort":"desc"}},"targets":[{"datasource":{"type":"prometheus","uid":"${prometheus}"},"expr":"time() - (pyroscope_compactor_last_successful_run_timestamp_seconds{job=~\"$job\", instance=~\"$instance\"} > 0)","legendFormat":"compaction","refId":"A"},{"datasource":{"type":"prometheus","uid":"${prometheus}"},"expr":"time() - (pyroscope_compactor_block_cleanup_last_successful_run_timestamp_seconds{job=~\"$job\", instance=~\"$instance\"} > 0)","legendFormat":"cleanup","refId":"B"}],"title":"Since the last good run","type":"timeseries"},{"datasource":{"type":"prometheus","uid":"${prometheus}"},"description":"Marked, by reason, and removed after compactor.deletion_delay.","fieldConfig":{"defaults":{"custom":{"fillOpacity":10,"lineWidth":1,"showPoints":"never"},"min":0,"unit":"ops"},"overrides":[]},"gridPos":{"h":8,"w":8,"x":8,"y":89},"id":40,"options":{"legend":{"calcs":[],"displayMode":"list","placement":"bottom","showLegend":true},"tooltip":{"mode":"multi","sort":"desc"}},"targets":[{"datasource":{"type":"prometheus","uid":"${prometheus}"},"expr":"sum by (reason) (rate(pyroscope_compactor_blocks_marked_for_deletion_total{job=~\"$job\", instance=~\"$instance\"}[$__rate_interval]))","legendFormat":"marked: {{reason}}","refId":"A"},{"datasource":{"type":"prometheus","uid":"${prometheus}"},"expr":"sum(rate(pyroscope_compactor_blocks_cleaned_total{job=~\"$job\", instance=~\"$instance\"}[$__rate_interval]))","legendFormat":"removed","refId":"B"}],"title":"Blocks deleted","type":"timeseries"},{"datasource":{"type":"prometheus","uid":"${prometheus}"},"description":"","fieldConfig":{"defaults":{"custom":{"fillOpacity":10,"lineWidth":1,"showPoints":"never"},"min":0,"unit":"s"},"overrides":[]},"gridPos":{"h":8,"w":8,"x":16,"y":89},"id":41,"options":{"legend":{"calcs":[],"displayMode":"list","placement":"bottom","showLegend":true},"tooltip":{"mode":"multi","sort":"desc"}},"targets":[{"datasource":{"type":"prometheus","uid":"${prometheus}"},"expr":"max by (tenant) (flamestore_compactor_oldest_uncompacted_block_age_seconds{job=~\"$job\", instance=~\"$instance\"})","legendFormat":"{{tenant}}","refId":"A"}],"title":"Oldest block not compacted","type":"timeseries"},{"collapsed":false,"gridPos":{"h":1,"w":24,"x":0,"y":97},"id":42,"panels":[],"title":"Processes","type":"row"},{"datasource":{"type":"prometheus","uid":"${prometheus}"},"description":"Cores.","fieldConfig":{"defaults":{"custom":{"fillOpacity":10,"lineWidth":1,"showPoints":"never"},"min":0,"unit":"none"},"overrides":[]},"gridPos":{"h":8,"w":8,"x":0,"y":98},"id":43,"options":{"legend":{"calcs":[],"displayMode":"list","placement":"bottom","showLegend":true},"tooltip":{"mode":"multi","sort":"desc"}},"targets":[{"datasource":{"type":"prometheus","uid":"${prometheus}"},"expr":"rate(process_cpu_seconds_total{job=~\"$job\", instance=~\"$instance\"}[$__rate_interval])","legendFormat":"{{instance}}","refId":"A"}],"title":"CPU","type":"timeseries"},{"datasource":{"type":"prometheus","uid":"${prometheus}"},"description":"","fieldConfig":{"defaults":{"custom":{"fillOpacity":10,"lineWidth":1,"showPoints":"never"},"min":0,"unit":"bytes"},"overrides":[]},"gridPos":{"h":8,"w":8,"x":8,"y":98},"id":44,"options":{"legend":{"calcs":[],"displayMode":"list","placement":"bottom","showLegend":true},"tooltip":{"mode":"multi","sort":"desc"}},"targets":[{"datasource":{"type":"prometheus","uid":"${prometheus}"},"expr":"process_resident_memory_bytes{job=~\"$job\", instance=~\"$instance\"}","legendFormat":"{{instance}}","refId":"A"}],"title":"Memory","type":"timeseries"},{"datasource":{"type":"prometheus","uid":"${prometheus}"},"description":"Of each ring, by state.","fieldConfig":{"defaults":{"custom":{"fillOpacity":10,"lineWidth":1,"showPoints":"never"},"min":0,"unit":"none"},"overrides":[]},"gridPos":{"h":8,"w":8,"x":16,"y":98},"id":45,"options":{"legend":{"calcs":[],"displayMode":"list","placement":"bottom","showLegend":true},"tooltip":{"mode":"multi","sort":"desc"}},"targets":[{"datasource":{"type":"prometheus","uid":"${prometheus}"},"expr":"max by (name, state) (pyroscope_ring_members{job=~\"$job\", instance=~\"$instance\"}) > 0","legendFormat":"{{name}} {{state}}","refId":"A"}],"title":"Members","type":"timeseries"},{"collapsed":false,"gridPos":{"h":1,"w":24,"x":0,"y":106},"id":47,"panels":[],"title":"Credentials","type":"row"},{"datasource":{"type":"prometheus","uid":"${prometheus}"},"description":"By credential and the position of its secret. A secret without requests can be removed.","fieldConfig":{"defaults":{"custom":{"fillOpacity":30,"lineWidth":1,"showPoints":"never","stacking":{"mode":"normal"}},"min":0,"unit":"ops"},"overrides":[]},"gridPos":{"h":8,"w":12,"x":0,"y":107},"id":48,"options":{"legend":{"calcs":[],"displayMode":"list","placement":"bottom","showLegend":true},"tooltip":{"mode":"multi","sort":"desc"}},"targets":[{"datasource":{"type":"prometheus","uid":"${prometheus}"},"expr":"sum by (credential, secret) (rate(flamestore_auth_requests_total{job=~\"$job\", instance=~\"$instance\"}[$__rate_interval]))","legendFormat":"{{credential}} {{secret}}","refId":"A"}],"title":"Requests by credential","type":"timeseries"},{"datasource":{"type":"prometheus","uid":"${prometheus}"},"description":"By credential, reason and the role that the route needs. Refused pushes have the role writer.","fieldConfig":{"defaults":{"custom":{"fillOpacity":30,"lineWidth":1,"showPoints":"never","stacking":{"mode":"normal"}},"min":0,"unit":"ops"},"overrides":[]},"gridPos":{"h":8,"w":12,"x":12,"y":107},"id":49,"options":{"legend":{"calcs":[],"displayMode":"list","placement":"bottom","showLegend":true},"tooltip":{"mode":"multi","sort":"desc"}},"targets":[{"datasource":{"type":"prometheus","uid":"${prometheus}"},"expr":"sum by (credential, reason, role) (rate(flamestore_auth_refused_total{job=~\"$job\", instance=~\"$instance\"}[$__rate_interval]))","legendFormat":"{{credential}} {{reason}} {{role}}","refId":"A"}],"title":"Refused requests","type":"timeseries"}],"refresh":"30s","schemaVersion":39,"tags":["flamestore"],"templating":{"list":[{"current":{"text":"","value":""},"hide":0,"label":"Prometheus","name":"prometheus","query":"prometheus","type":"datasource"},{"current":{"text":"All","value":"$__all"},"datasource":{"type":"prometheus","uid":"${prometheus}"},"definition":"label_values(flamestore_memory_budget_bytes, job)","includeAll":true,"label":"Job","multi":true,"name":"job","query":{"query":"label_values(flamestore_memory_budget_bytes, job)","refId":"job"},"refresh":2,"sort":1,"type":"query"},{"allValue":".*","current":{"text":"All","value":"$__all"},"datasource":{"type":"prometheus","uid":"${prometheus}"},"definition":"label_values(pyroscope_build_info{job=~\"$job\"}, instance)","includeAll":true,"label":"Instance","multi":true,"name":"instance","query":{"query":"label_values(pyroscope_build_info{job=~\"$job\"}, instance)","refId":"instance"},"refresh":2,"sort":1,"type":"query"}]},"time":{"from":"now-1h","to":"now"},"timezone":"","title":"Flamestore operations","uid":"flamestore-operations"}
---
# Source: flamestore/templates/monitoring.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: profiles-flamestore-profiling-dashboard
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
    grafana_dashboard: "1"
data:
  profiling.json: |
    {"annotations":{"list":[]},"description":"What a service spends its time and memory on, and what has changed.","editable":true,"panels":[{"datasource":{"type":"prometheus","uid":"${prometheus}"},"description":"Functions that have grown, in all services, from Flamestore's metrics in Prometheus. Click a function to open its comparison.","fieldConfig":{"defaults":{},"overrides":[{"matcher":{"id":"byName","options":"service_name"},"properties":[{"id":"displayName","value":"Service"},{"id":"links","value":[{"title":"Show the service in this dashboard","url":"/d/flamestore-profiles?var-service=${__data.fields.service_name:percentencode}&var-profile_type=${__data.fields.profile_type:percentencode}&${__url_time_range}"}]}]},{"matcher":{"id":"byName","options":"version"},"properties":[{"id":"displayName","value":"Version"}]},{"matcher":{"id":"byName","options":"function"},"properties":[{"id":"displayName","value":"Function"},{"id":"custom.minWidth","value":400},{"id":"links","value":[{"targetBlank":true,"title":"Open the regression","url":"${ui:raw}/regression?service=${__data.fields.service_name:percentencode}&type=${__data.fields.profile_type:percentencode}&function=${__data.fields.function:percentencode}&tenant=${__data.fields.tenant:percentencode}"}]}]},{"matcher":{"id":"byName","options":"Value #cores"},"properties":[{"id":"displayName","value":"More cores"},{"id":"decimals","value":2}]},{"matcher":{"id":"byName","options":"Value #bytes"},"properties":[{"id":"displayName","value":"More bytes"},{"id":"unit","value":"bytes"}]},{"matcher":{"id":"byName","options":"Value #share"},"properties":[{"id":"displayName","value":"More of the total"},{"id":"unit","value":"percentunit"},{"id":"decimals","value":1}]},{"matcher":{"id":"byName","options":"profile_type"},"properties":[{"id":"displayName","value":"Profile type"}]},{"matcher":{"id":"byName","options":"tenant"},"properties":[{"id":"displayName","value":"Tenant"}]}]},"gridPos":{"h":6,"w":24,"x":0,"y":0},"id":54,"options":{"frameIndex":0,"showHeader":true,"sortBy":[{"desc":true,"displayName":"More cores"}]},"targets":[{"datasource":{"type":"prometheus","uid":"${prometheus}"},"expr":"max by (tenant, service_name, version, function, profile_type) (flamestore_regression_cost{profile_type=~\"[^:]*:cpu:.*\"})","format":"table","instant":true,"range":false,"refId":"cores"},{"datasource":{"type":"prometheus","uid":"${prometheus}"},"expr":"max by (tenant, service_name, version, function, profile_type) (flamestore_regression_cost{profile_type=~\"[^:]*:[^:]*:bytes:.*\"})","format":"table","instant":true,"range":false,"refId":"bytes"},{"datasource":{"type":"prometheus","uid":"${prometheus}"},"expr":"max by (tenant, service_name, version, function, profile_type) (flamestore_regression_share_increase)","format":"table","instant":true,"range":false,"refId":"share"}],"title":"Open regressions","transformations":[{"id":"merge","options":{}},{"id":"organize","options":{"excludeByName":{"Time":true},"indexByName":{"Value #bytes":4,"Value #cores":3,"Value #share":5,"function":2,"profile_type":6,"service_name":0,"tenant":7,"version":1}}}],"type":"table"},{"datasource":{"type":"grafana-pyroscope-datasource","uid":"${flamestore}"},"description":"Points are single profiles: click one to open it.","fieldConfig":{"defaults":{"custom":{"fillOpacity":10,"lineWidth":1,"showPoints":"auto"},"min":0},"overrides":[]},"gridPos":{"h":8,"w":12,"x":0,"y":6},"id":46,"options":{"legend":{"calcs":[],"displayMode":"list","placement":"bottom","showLegend":true},"tooltip":{"mode":"multi","sort":"desc"}},"targets":[{"datasource":{"type":"grafana-pyroscope-datasource","uid":"${flamestore}"},"groupBy":[],"includeExemplars":true,"labelSelector":"{service_name=`$service`, ${label:doublequote}=~`${value:regex}`}","profileTypeId":"$profile_type","queryType":"metrics","refId":"A"}],"title":"$profile_type of $service","type":"timeseries"},{"datasource":{"type":"grafana-pyroscope-datasource","uid":"${flamestore}"},"description":"The ten largest, by the labels that name a pod, an instance or a host.","fieldConfig":{"defaults":{"custom":{"fillOpacity":10,"lineWidth":1,"showPoints":"auto"},"min":0},"overrides":[]},"gridPos":{"h":8,"w":12,"x":12,"y":6},"id":47,"options":{"legend":{"calcs":[],"displayMode":"list","placement":"bottom","showLegend":true},"tooltip":{"mode":"multi","sort":"desc"}},"targets":[{"datasource":{"type":"grafana-pyroscope-datasource","uid":"${flamestore}"},"groupBy":["pod","k8s.pod.name","k8s_pod_name","service.instance.id","service_instance_id","instance","__session_id__","hostname","host.name","host"],"labelSelector":"{service_name=`$service`, ${label:doublequote}=~`${value:regex}`}","limit":10,"profileTypeId":"$profile_type","queryType":"metrics","refId":"A"}],"title":"By instance","type":"timeseries"},{"datasource":{"type":"grafana-pyroscope-datasource","uid":"${flamestore}"},"description":"The ten functions with the largest self value. The series other has the rest, so the stack is as high as the service.","fieldConfig":{"defaults":{"custom":{"fillOpacity":60,"lineWidth":1,"showPoints":"never","stacking":{"group":"A","mode":"normal"}},"min":0},"overrides":[]},"gridPos":{"h":9,"w":24,"x":0,"y":14},"id":55,"options":{"legend":{"calcs":["mean","max"],"displayMode":"table","placement":"right","showLegend":true},"tooltip":{"mode":"multi","sort":"desc"}},"targets":[{"datasource":{"type":"grafana-pyroscope-datasource","uid":"${flamestore}"},"groupBy":["function"],"labelSelector":"{service_name=`$service`, ${label:doublequote}=~`${value:regex}`}","limit":10,"profileTypeId":"$profile_type","queryType":"metrics","refId":"A"}],"title":"Top functions","type":"timeseries"},{"datasource":{"type":"grafana-pyroscope-datasource","uid":"${flamestore}"},"description":"Everything in the time range.","gridPos":{"h":18,"w":24,"x":0,"y":23},"id":48,"targets":[{"datasource":{"type":"grafana-pyroscope-datasource","uid":"${flamestore}"},"groupBy":[],"labelSelector":"{service_name=`$service`, ${label:doublequote}=~`${value:regex}`}","profileTypeId":"$profile_type","queryType":"profile","refId":"A"}],"title":"Flame graph","type":"flamegraph"},{"collapsed":false,"gridPos":{"h":1,"w":24,"x":0,"y":41},"id":49,"panels":[],"title":"Comparison with $baseline earlier","type":"row"},{"datasource":{"type":"grafana-pyroscope-datasource","uid":"${flamestore}"},"description":"The same range, $baseline earlier.","gridPos":{"h":16,"w":12,"x":0,"y":42},"id":50,"targets":[{"datasource":{"type":"grafana-pyroscope-datasource","uid":"${flamestore}"},"groupBy":[],"labelSelector":"{service_name=`$service`, ${label:doublequote}=~`${value:regex}`}","profileTypeId":"$profile_type","queryType":"profile","refId":"A"}],"timeShift":"$baseline","title":"Then","type":"flamegraph"},{"datasource":{"type":"grafana-pyroscope-datasource","uid":"${flamestore}"},"description":"","gridPos":{"h":16,"w":12,"x":12,"y":42},"id":51,"targets":[{"datasource":{"type":"grafana-pyroscope-datasource","uid":"${flamestore}"},"groupBy":[],"labelSelector":"{service_name=`$service`, ${label:doublequote}=~`${value:regex}`}","profileTypeId":"$profile_type","queryType":"profile","refId":"A"}],"title":"Now","type":"flamegraph"},{"collapsed":false,"gridPos":{"h":1,"w":24,"x":0,"y":58},"id":52,"panels":[],"title":"All services","type":"row"},{"datasource":{"type":"grafana-pyroscope-datasource","uid":"${flamestore}"},"description":"","fieldConfig":{"defaults":{"custom":{"fillOpacity":10,"lineWidth":1,"showPoints":"auto"},"min":0},"overrides":[]},"gridPos":{"h":8,"w":24,"x":0,"y":59},"id":53,"options":{"legend":{"calcs":[],"displayMode":"list","placement":"bottom","showLegend":true},"tooltip":{"mode":"multi","sort":"desc"}},"targets":[{"datasource":{"type":"grafana-pyroscope-datasource","uid":"${flamestore}"},"groupBy":["service_name"],"labelSelector":"{}","limit":20,"profileTypeId":"$profile_type","queryType":"metrics","refId":"A"}],"title":"$profile_type by service","type":"timeseries"}],"refresh":"30s","schemaVersion":39,"tags":["flamestore"],"templating":{"list":[{"current":{"text":"","value":""},"hide":0,"label":"Flamestore","name":"flamestore","query":"grafana-pyroscope-datasource","type":"datasource"},{"current":{"text":"","value":""},"hide":0,"label":"Prometheus","name":"prometheus","query":"prometheus","type":"datasource"},{"current":{"text":"process_cpu:cpu:nanoseconds:cpu:nanoseconds","value":"process_cpu:cpu:nanoseconds:cpu:nanoseconds"},"datasource":{"type":"grafana-pyroscope-datasource","uid":"${flamestore}"},"label":"Profile type","name":"profile_type","query":{"refId":"profile_type","type":"profileType"},"refresh":2,"regex":"","sort":1,"type":"query"},{"current":{"text":"","value":""},"datasource":{"type":"grafana-pyroscope-datasource","uid":"${flamestore}"},"label":"Service","name":"service","query":{"labelName":"service_name","profileTypeId":"$profile_type","refId":"service","type":"labelValue"},"refresh":2,"sort":1,"type":"query"},{"current":{"text":"service_name","value":"service_name"},"datasource":{"type":"grafana-pyroscope-datasource","uid":"${flamestore}"},"label":"Label","name":"label","query":{"profileTypeId":"$profile_type","refId":"label","type":"label"},"refresh":2,"sort":1,"type":"query"},{"allValue":".*","current":{"text":"All","value":"$__all"},"datasource":{"type":"grafana-pyroscope-datasource","uid":"${flamestore}"},"includeAll":true,"label":"Value","multi":true,"name":"value","query":{"labelName":"$label","profileTypeId":"$profile_type","refId":"value","type":"labelValue"},"refresh":2,"sort":1,"type":"query"},{"current":{"text":"1d","value":"1d"},"label":"Compare with","name":"baseline","options":[{"selected":false,"text":"1h","value":"1h"},{"selected":true,"text":"1d","value":"1d"},{"selected":false,"text":"7d","value":"7d"}],"query":"1h,1d,7d","type":"custom"},{"current":{"text":"https://profiles.example.com","value":"https://profiles.example.com"},"description":"URL of Flamestore's web UI, for the links of regressions.","hide":0,"label":"Web UI","name":"ui","query":"https://profiles.example.com","type":"textbox"}]},"time":{"from":"now-1h","to":"now"},"timezone":"","title":"Profiles by service","uid":"flamestore-profiles"}

---
# Source: flamestore/templates/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: profiles-flamestore
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/component: all
spec:
  type: ClusterIP
  selector:
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/component: all
  ports:
    - name: http2
      port: 4040
      targetPort: http2
---
# Source: flamestore/templates/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: profiles-flamestore-headless
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/component: all
    # Prometheus finds each pod by the other Service.
    prometheus.io/service-monitor: "false"
spec:
  type: ClusterIP
  clusterIP: None
  selector:
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/component: all
  ports:
    - name: http2
      port: 4040
      targetPort: http2
    - name: grpc
      port: 9095
      targetPort: grpc
      appProtocol: "tcp"
---
# Source: flamestore/templates/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: profiles-flamestore-memberlist
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
    prometheus.io/service-monitor: "false"
spec:
  type: ClusterIP
  clusterIP: None
  # Members find each other before any of them is ready.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
  ports:
    - name: memberlist
      port: 7946
      targetPort: memberlist
      appProtocol: "tcp"

---
# Source: flamestore/templates/workloads.yaml
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: profiles-flamestore
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/component: all
spec:
  replicas: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: flamestore
      app.kubernetes.io/instance: profiles
      app.kubernetes.io/component: all
  serviceName: profiles-flamestore-headless
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
  template:
    metadata:
      annotations:
        checksum/config: 01e2c063f95f95a4e65cc333265ebec28b34be6ad9631356fba1a7ed87770faa
        flamestore/auth.cluster: require
      labels:
        app.kubernetes.io/name: flamestore
        app.kubernetes.io/instance: profiles
        app.kubernetes.io/component: all
    spec:
      serviceAccountName: profiles-flamestore
      automountServiceAccountToken: false
      securityContext:
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 10001
        runAsNonRoot: true
        runAsUser: 10001
        seccompProfile:
          type: RuntimeDefault
      terminationGracePeriodSeconds: 90
      dnsPolicy: ClusterFirst
      containers:
        - name: flamestore
          image: flamestore:0.8.0-dev
          imagePullPolicy: IfNotPresent
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
          args:
            - -target=all
            - -config.file=/etc/flamestore/config.yaml
            - -runtime-config.file=/etc/pyroscope/overrides/overrides.yaml
            - -server.http-listen-port=4040
            - -server.grpc-listen-port=9095
            - -server.graceful-shutdown-timeout=75s
            - -memberlist.bind-port=7946
            - -auth.file=/etc/flamestore-auth/credentials.yaml
            - -cluster.secret-file=/etc/flamestore-auth/cluster
            - -cluster.secret-mode=require
          env:
            - name: FLAMESTORE_URL
              value: http://127.0.0.1:4040
          ports:
            - name: http2
              containerPort: 4040
            - name: grpc
              containerPort: 9095
            - name: memberlist
              containerPort: 7946
          startupProbe:
            httpGet:
              path: /ready
              port: http2
            failureThreshold: 900
            periodSeconds: 1
          readinessProbe:
            httpGet:
              path: /ready
              port: http2
            failureThreshold: 3
            periodSeconds: 5
          # A process that is not ready, for example while the bucket refuses writes, is not helped by a restart.
          livenessProbe:
            tcpSocket:
              port: http2
            failureThreshold: 6
            periodSeconds: 10
          resources:
            limits:
              memory: 1Gi
            requests:
              cpu: 100m
              memory: 256Mi
          volumeMounts:
            - name: config
              mountPath: /etc/flamestore
              readOnly: true
            - name: overrides
              mountPath: /etc/pyroscope/overrides
              readOnly: true
            - name: data
              mountPath: /data
            - name: flamestore-auth
              mountPath: /etc/flamestore-auth
              readOnly: true
      volumes:
        - name: config
          configMap:
            name: profiles-flamestore-config
        - name: overrides
          configMap:
            name: profiles-flamestore-overrides
        - name: flamestore-auth
          projected:
            sources:
              - secret:
                  name: profiles-flamestore-tokens
              - secret:
                  name: profiles-flamestore-auth-file
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes:
          - ReadWriteOnce
        resources:
          requests:
            storage: 20Gi

---
# Source: flamestore/templates/ingress.yaml
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: profiles-flamestore
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
  annotations:
    nginx.ingress.kubernetes.io/proxy-body-size: 256m
spec:
  ingressClassName: nginx
  rules:
    - host: "profiles.example.com"
      http:
        paths:
          - path: /
            pathType: Prefix
            backend:
              service:
                name: profiles-flamestore
                port:
                  name: http2

---
# Source: flamestore/templates/monitoring.yaml
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: profiles-flamestore-health
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
spec:
  # Alerts for Flamestore itself. The name of its job must contain `flamestore`, because Pyroscope, Mimir and Thanos have metrics of the
  # same names.
  groups:
    - name: flamestore-health
      interval: 30s
      rules:
        - alert: FlamestoreDown
          expr: up{job=~".*flamestore.*"} == 0
          for: 2m
          labels:
            severity: critical
          annotations:
            summary: "{{ $labels.instance }} cannot be scraped"
            description: "The process is down, or Prometheus cannot reach it. Agents keep sending; most SDKs lose what is refused."
            runbook: docs/operations/runbook.md#flamestoredown
        - alert: FlamestoreAbsent
          expr: absent(up{job=~".*flamestore.*"})
          for: 5m
          labels:
            severity: critical
          annotations:
            summary: "Prometheus has no target for Flamestore"
            description: "No process is running, or the name of the job does not contain flamestore."
            runbook: docs/operations/runbook.md#flamestoreabsent
        - alert: FlamestoreRoleAbsent
          # The other members report this, because the metrics of a role vanish with its last process.
          expr: |
            max by (name) (pyroscope_ring_members{job=~".*flamestore.*", state="ACTIVE"}) == 0
          for: 10m
          labels:
            severity: critical
          annotations:
            summary: "The cluster has no active {{ $labels.name }}"
            description: "No process does the work of this role, and its own alerts cannot fire."
            runbook: docs/operations/runbook.md#flamestoreroleabsent
        - alert: FlamestoreLogFailing
          expr: increase(flamestore_wal_failures_total[5m]) > 0
          for: 1m
          labels:
            severity: critical
          annotations:
            summary: "{{ $labels.instance }} cannot write its log"
            description: "Pushes go to other ingesters or get 503 until the disk takes writes again."
            runbook: docs/operations/runbook.md#flamestorelogfailing
        - alert: FlamestoreLogCopyLagging
          expr: flamestore_wal_copy_lag_seconds > 60
          for: 2m
          labels:
            severity: warning
          annotations:
            summary: "The WAL archive of {{ $labels.instance }} is {{ $value | humanizeDuration }} behind"
            description: "The profiles of that time are on one disk only. With log_copy: sync, the process refuses pushes."
            runbook: docs/operations/runbook.md#flamestorelogcopylagging
        - alert: FlamestoreAcknowledgingFromDisk
          # The wait is longer than the window, so that one slow upload raises no alert.
          expr: increase(flamestore_wal_acknowledged_from_disk_total[3m]) > 0
          for: 4m
          labels:
            severity: warning
          annotations:
            summary: "{{ $labels.instance }} acknowledges pushes before they are in the bucket"
            description: "The bucket fails or is slow. Until the WAL archive has caught up, the loss of this disk loses profiles."
            runbook: docs/operations/runbook.md#flamestoreacknowledgingfromdisk
        - alert: FlamestoreLogLost
          # A new process can count the loss before its first scrape, which increase() does not see. The takeover of an archive that may lag
          # often loses nothing, so it is left to FlamestoreLossOpen.
          expr: |
            (increase(flamestore_wal_lost_total[1h]) > 0
              unless increase(flamestore_wal_async_takeovers_total[1h]) >= increase(flamestore_wal_lost_total[1h]))
            or ((flamestore_wal_lost_total > 0 unless flamestore_wal_async_takeovers_total >= flamestore_wal_lost_total)
              and time() - process_start_time_seconds < 3600)
          for: 0m
          labels:
            severity: critical
          annotations:
            summary: "{{ $labels.instance }} reports that acknowledged profiles may be lost"
            description: "An ingester is gone without a WAL archive, a log is damaged, or an index has gone back. In the last case, answers are not marked as partial."
            runbook: docs/operations/runbook.md#flamestoreloglost
        - alert: FlamestoreFlushFailing
          expr: increase(pyroscope_head_flushed_blocks_total{job=~".*flamestore.*", status="failed"}[5m]) > 0
          for: 10m
          labels:
            severity: critical
          annotations:
            summary: "{{ $labels.instance }} cannot write blocks to the bucket"
            description: "Profiles stay in the log, which grows."
            runbook: docs/operations/runbook.md#flamestoreflushfailing
        - alert: FlamestoreMemoryTooSmall
          expr: flamestore_ingester_memory_needed_bytes{job=~".*flamestore.*"} > 0
          for: 30m
          labels:
            severity: warning
          annotations:
            summary: "{{ $labels.instance }} needs about {{ $value | humanize1024 }}B of memory for its services"
            description: "Heads are flushed early, so each profile costs more CPU and storage. Nothing is lost."
            runbook: docs/operations/runbook.md#flamestorememorytoosmall
        - alert: FlamestoreBucketFailing
          # An operation succeeds if one of its retries does, so throttling shows only in the second part.
          expr: |
            sum by (instance, operation) (rate(objstore_bucket_operation_failures_total{job=~".*flamestore.*"}[5m]))
            / sum by (instance, operation) (rate(objstore_bucket_operations_total{job=~".*flamestore.*"}[5m])) > 0.05
            or label_replace(
              sum by (instance) (rate(flamestore_bucket_retried_requests_total[5m])) / (
                sum by (instance) (rate(flamestore_bucket_retried_requests_total[5m]))
                + sum by (instance) (rate(objstore_bucket_operations_total{job=~".*flamestore.*"}[5m]))
              ) > 0.05,
              "operation", "HTTP", "", ""
            )
          for: 10m
          labels:
            severity: warning
          annotations:
            summary: "{{ $value | humanizePercentage }} of the {{ $labels.operation }} requests of {{ $labels.instance }} to the bucket fail"
            description: "Requests are repeated, so that queries and flushes take longer before they fail."
            runbook: docs/operations/runbook.md#flamestorebucketfailing
        - alert: FlamestoreCompactionStopped
          # Before the first success, the time counts from the start of the process.
          expr: |
            time() - (
              pyroscope_compactor_last_successful_run_timestamp_seconds{job=~".*flamestore.*"} > 0
              or (process_start_time_seconds and pyroscope_compactor_runs_started_total{job=~".*flamestore.*"} > 0)
            ) > 6 * 3600
          for: 15m
          labels:
            severity: warning
          annotations:
            summary: "{{ $labels.instance }} has completed no compaction run for 6 hours"
            description: "Queries over long ranges read more and more small blocks, and nothing that is past retention is marked."
            runbook: docs/operations/runbook.md#flamestorecompactionstopped
        - alert: FlamestoreCleanupStopped
          # Before the first success, the time counts from the start of the process.
          expr: |
            time() - (
              pyroscope_compactor_block_cleanup_last_successful_run_timestamp_seconds{job=~".*flamestore.*"} > 0
              or (process_start_time_seconds and pyroscope_compactor_block_cleanup_started_total{job=~".*flamestore.*"} > 0)
            ) > 2 * 3600
          for: 15m
          labels:
            severity: warning
          annotations:
            summary: "{{ $labels.instance }} has completed no cleanup for 2 hours"
            description: "Blocks that are past retention keep their space."
            runbook: docs/operations/runbook.md#flamestorecleanupstopped
        - alert: FlamestoreVolumeTooSmall
          expr: flamestore_compactor_disk_history_seconds and flamestore_compactor_disk_too_small == 1
          for: 30m
          labels:
            severity: warning
          annotations:
            summary: "The disk of {{ $labels.instance }} holds only about {{ $value | humanizeDuration }} of profiles"
            description: "That is less than the retention period. When the disk is full, the oldest profiles are deleted, or pushes are refused."
            runbook: docs/operations/runbook.md#flamestorevolumetoosmall
        - alert: FlamestoreDeletingForSpace
          # A new process can delete before its first scrape, which increase() does not see.
          expr: |
            increase(pyroscope_compactor_blocks_marked_for_deletion_total{job=~".*flamestore.*", reason="disk"}[6h]) > 0
            or (pyroscope_compactor_blocks_marked_for_deletion_total{job=~".*flamestore.*", reason="disk"} > 0
              and ignoring (reason) time() - process_start_time_seconds < 21600)
          for: 0m
          labels:
            severity: warning
          annotations:
            summary: "{{ $labels.instance }} deletes the oldest profiles because its disk is nearly full"
            description: "The history is shorter than the retention period."
            runbook: docs/operations/runbook.md#flamestoredeletingforspace
        - alert: FlamestoreDiskFull
          expr: flamestore_compactor_disk_retention_stopped == 1
          for: 5m
          labels:
            severity: critical
          annotations:
            summary: "The disk of {{ $labels.instance }} is nearly full, and no profiles are deleted for it: {{ $labels.reason }}"
            description: "Pushes are refused when the rest is used up, and most SDKs lose what is refused."
            runbook: docs/operations/runbook.md#flamestorediskfull
        - alert: FlamestoreSuddenExpiry
          expr: flamestore_compactor_suddenly_expired > 0
          for: 0m
          labels:
            severity: critical
          annotations:
            summary: "Retention will delete far more history of tenant {{ $labels.tenant }} than usual"
            description: "If the retention is wrong, correct it within compactor.deletion_delay, and the history returns."
            runbook: docs/operations/runbook.md#flamestoresuddenexpiry
        - alert: FlamestoreDataLost
          expr: flamestore_compactor_lost_blocks > 0 or flamestore_compactor_quarantined_blocks > 0
          for: 5m
          labels:
            severity: critical
          annotations:
            summary: "{{ $value }} blocks of tenant {{ $labels.tenant }} are damaged or gone"
            description: "Answers over their time are partial."
            runbook: docs/operations/runbook.md#flamestoredatalost
        - alert: FlamestoreLossOpen
          expr: flamestore_compactor_open_losses > 0
          for: 30m
          labels:
            severity: warning
          annotations:
            summary: "Answers of tenant {{ $labels.tenant }} are partial because of {{ $value }} lost blocks or logs"
            description: "They stay partial until the data returns or expires, or until you accept the loss."
            runbook: docs/operations/runbook.md#flamestorelossopen
        - alert: FlamestoreSummariesIncomplete
          expr: max by (tenant) (flamestore_compactor_incomplete_summaries) > 0
          for: 1h
          labels:
            severity: warning
          annotations:
            summary: "{{ $value }} summaries of tenant {{ $labels.tenant }} lack a service or are damaged"
            description: "Queries read the samples instead. When those have expired, the history lacks this data."
            runbook: docs/operations/runbook.md#flamestoresummariesincomplete
        - alert: FlamestoreHistoryLost
          # Holes stay for months, so only growth counts. The day bridges a time without a compactor.
          expr: |
            max by (tenant) (flamestore_compactor_history_holes)
            - min_over_time((max by (tenant) (flamestore_compactor_history_holes))[1d:5m]) > 0
          for: 0m
          labels:
            severity: warning
          annotations:
            summary: "The history of tenant {{ $labels.tenant }} has {{ $value }} new holes"
            description: "The profiles of these hours are gone, and their summaries lack data. Answers over them are partial."
            runbook: docs/operations/runbook.md#flamestorehistorylost
        - alert: FlamestorePushesRefused
          # A refused profile counts as one sample. Invalid samples of an accepted profile count without bytes.
          expr: |
            sum by (tenant, reason) (rate(pyroscope_discarded_samples_total{job=~".*flamestore.*", reason!~"dropped_by_.*"}[5m])) > 0
            unless sum by (tenant, reason) (rate(pyroscope_discarded_bytes_total{job=~".*flamestore.*", reason=~"malformed_profile|unknown"}[5m])) == 0
            unless sum by (tenant, reason) (rate(pyroscope_discarded_samples_total{job=~".*flamestore.*"}[5m]))
              / on (tenant) group_left sum by (tenant) (rate(pyroscope_distributor_profiles_received_total{job=~".*flamestore.*"}[5m])) < 0.01
          for: 15m
          labels:
            severity: warning
          annotations:
            summary: "Profiles of tenant {{ $labels.tenant }} are refused: {{ $labels.reason }}"
            description: "At least 1 % of its profiles have been refused for 15 minutes."
            runbook: docs/operations/runbook.md#flamestorepushesrefused
        - alert: FlamestorePushesFailing
          expr: |
            sum by (instance) (rate(flamestore_requests_total{role="writer", status_code=~"5.."}[5m]))
            / sum by (instance) (rate(flamestore_requests_total{role="writer"}[5m])) > 0.01
          for: 10m
          labels:
            severity: critical
          annotations:
            summary: "{{ $value | humanizePercentage }} of the pushes to {{ $labels.instance }} fail"
            description: "No ingester stores them, and most SDKs lose what is refused."
            runbook: docs/operations/runbook.md#flamestorepushesfailing
        - alert: FlamestorePushesUnauthorized
          expr: sum by (credential, reason) (rate(flamestore_auth_refused_total{role="writer"}[5m])) > 0
          for: 15m
          labels:
            severity: warning
          annotations:
            summary: "Pushes with the credential {{ $labels.credential }} are refused: {{ $labels.reason }}"
            description: "These profiles are lost, and most SDKs do not report it. The log of the server names the client."
            runbook: docs/operations/runbook.md#flamestorepushesunauthorized
        - alert: FlamestorePushesSlow
          expr: |
            histogram_quantile(0.99, sum by (instance, le) (
              rate(pyroscope_request_duration_seconds_bucket{job=~".*flamestore.*"}[5m])
              and on (instance, route) flamestore_requests_total{role="writer"}
            )) > 5
          for: 10m
          labels:
            severity: warning
          annotations:
            summary: "Pushes to {{ $labels.instance }} take {{ $value | humanizeDuration }}"
            description: "One in a hundred takes longer than that. The disk of the log or the memory for decoding is short."
            runbook: docs/operations/runbook.md#flamestorepushesslow
        - alert: FlamestoreQueriesFailing
          # Clients get 501 if they ask for a feature that is not there.
          expr: |
            sum by (instance) (rate(flamestore_requests_total{role="reader", status_code=~"5..", status_code!="501"}[5m]))
            / sum by (instance) (rate(flamestore_requests_total{role="reader"}[5m])) > 0.05
          for: 10m
          labels:
            severity: warning
          annotations:
            summary: "{{ $value | humanizePercentage }} of the queries to {{ $labels.instance }} fail"
            description: "The log of the process has the reasons."
            runbook: docs/operations/runbook.md#flamestorequeriesfailing
        - alert: FlamestorePartialResponses
          expr: sum(increase(flamestore_partial_responses_total[10m])) > 0
          for: 15m
          labels:
            severity: warning
          annotations:
            summary: "Queries return partial results"
            description: "An ingester, a block or the bucket cannot be read."
            runbook: docs/operations/runbook.md#flamestorepartialresponses
        - alert: FlamestoreNoProfiles
          expr: |
            sum(increase(pyroscope_distributor_profiles_received_total{job=~".*flamestore.*"}[1d])) > 0
            unless sum(increase(pyroscope_distributor_profiles_received_total{job=~".*flamestore.*"}[10m])) > 0
          for: 5m
          labels:
            severity: critical
          annotations:
            summary: "No profile has come in for 10 minutes"
            description: "Before there were some: look at the agents and at what is between them and Flamestore."
            runbook: docs/operations/runbook.md#flamestorenoprofiles
        - alert: FlamestoreConfigurationRefused
          expr: runtime_config_last_reload_successful{job=~".*flamestore.*"} == 0
          for: 5m
          labels:
            severity: warning
          annotations:
            summary: "{{ $labels.instance }} refuses the file with the limits of tenants"
            description: "The last good one stays in force."
            runbook: docs/operations/runbook.md#flamestoreconfigurationrefused
        - alert: FlamestoreSecretsNotReloaded
          expr: flamestore_auth_last_reload_successful == 0
          for: 5m
          labels:
            severity: warning
          annotations:
            summary: "{{ $labels.instance }} cannot reload {{ $labels.source }}"
            description: "The last valid version stays in use, so removed secrets still work. The process would not start again."
            runbook: docs/operations/runbook.md#flamestoresecretsnotreloaded
        - alert: FlamestoreCertificateExpiring
          expr: flamestore_tls_certificate_expiry_timestamp_seconds - time() < 7 * 86400
          for: 15m
          labels:
            severity: warning
          annotations:
            summary: "The certificate for {{ $labels.source }} of {{ $labels.instance }} expires within 7 days, or has expired"
            description: "Open connections go on working, so the failure may show only after a restart."
            runbook: docs/operations/runbook.md#flamestorecertificateexpiring
        - alert: FlamestorePanicked
          expr: increase(pyroscope_panic_total{job=~".*flamestore.*"}[15m]) > 0
          for: 0m
          labels:
            severity: warning
          annotations:
            summary: "{{ $labels.instance }} has caught a panic"
            description: "A request or a background task failed because of a bug. Please report the lines around it in the log."
            runbook: docs/operations/runbook.md#flamestorepanicked
        - alert: FlamestoreMembersUnhealthy
          expr: max by (name) (pyroscope_ring_members{job=~".*flamestore.*", state="Unhealthy"}) > 0
          for: 10m
          labels:
            severity: warning
          annotations:
            summary: "{{ $value }} members of the ring {{ $labels.name }} are unhealthy"
            description: "They have stopped, or the network between the members is cut. flamectl members lists them. If they are ingesters, answers may lack their newest profiles."
            runbook: docs/operations/runbook.md#flamestoremembersunhealthy
        - alert: FlamestoreMemberWithdrawn
          expr: flamestore_member_withdrawn == 1
          for: 5m
          labels:
            severity: warning
          annotations:
            summary: "{{ $labels.instance }} has withdrawn from its cluster"
            description: "It is cut off, cannot call other members, or has a wrong clock. Its log has the reason."
            runbook: docs/operations/runbook.md#flamestorememberwithdrawn
        - alert: FlamestoreClockSkew
          expr: abs(flamestore_clock_skew_seconds{job=~".*flamestore.*"}) > 10
          for: 10m
          labels:
            severity: warning
          annotations:
            summary: "The clock of {{ $labels.instance }} differs from those of the other members by {{ $value }} s"
            description: "Profiles may get wrong times, and recording rules may skip or repeat windows."
            runbook: docs/operations/runbook.md#flamestoreclockskew
        - alert: FlamestorePortFull
          expr: sum by (instance, port) (increase(flamestore_port_full_total[3m])) > 0
          for: 10m
          labels:
            severity: warning
          annotations:
            summary: "The port {{ $labels.port }} of {{ $labels.instance }} is at its limit of connections"
            description: "New connections wait, or requests get 503."
            runbook: docs/operations/runbook.md#flamestoreportfull
        - alert: FlamestoreFilesShort
          # The ports cannot take more than their limits. All other files must fit into the rest.
          expr: |
            process_open_fds{job=~".*flamestore.*"} - on (instance, job) sum by (instance, job) (pyroscope_tcp_connections)
            > on (instance, job) 0.8 * (process_max_fds - on (instance, job) sum by (instance, job) (flamestore_port_connection_limit))
          for: 10m
          labels:
            severity: warning
          annotations:
            summary: "{{ $labels.instance }} has {{ $value }} open files beside the connections of its ports"
            description: "That is over 80 % of what the ports leave. At the limit, the log and requests to the bucket fail."
            runbook: docs/operations/runbook.md#flamestorefilesshort
---
# Source: flamestore/templates/monitoring.yaml
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: profiles-flamestore-regressions
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
spec:
  # Alerts for the regressions that Flamestore finds, and for failures that would hide them. Replace https://profiles.example.com with the URL of
  # your web UI.
  groups:
    - name: flamestore-findings
      interval: 1m
      rules:
        # If the scraped target has a label such as namespace, Prometheus renames that of the finding to exported_namespace.
        - record: finding:flamestore_regression_share_increase:max
          expr: |
            max by (tenant, service_name, profile_type, function, version, finding_group, environment, cluster, namespace, team, owner) (
              label_replace(label_replace(label_replace(label_replace(label_replace(
                flamestore_regression_share_increase,
                "environment", "$1", "exported_environment", "(.+)"),
                "cluster", "$1", "exported_cluster", "(.+)"),
                "namespace", "$1", "exported_namespace", "(.+)"),
                "team", "$1", "exported_team", "(.+)"),
                "owner", "$1", "exported_owner", "(.+)")
            )
        # With regressions.alertmanager_urls, Flamestore sends an alert with the same name and labels.
        - alert: ProfileRegression
          # A tenant has no metrics from a restart to its next evaluation. The second part keeps its alerts firing during that time.
          expr: |
            finding:flamestore_regression_share_increase:max
            or (
              last_over_time(finding:flamestore_regression_share_increase:max[30m])
              and ignoring (alertname, alertstate, severity) ALERTS{alertname="ProfileRegression"}
              unless on (tenant) flamestore_regressions_open
            )
          labels:
            severity: warning
          annotations:
            summary: "{{ $labels.service_name }}{{ with $labels.version }} {{ . }}{{ end }}{{ with $labels.environment }} in {{ . }}{{ end }}: {{ $labels.function }} has grown"
            description: "The function takes a further {{ $value | humanizePercentage }} of the service's {{ $labels.profile_type }}.{{ if match `^(memory:inuse_|goroutine)` $labels.profile_type }} It keeps growing, and may be a leak.{{ end }}"
            link: 'https://profiles.example.com/regression?service={{ $labels.service_name | urlquery }}&type={{ $labels.profile_type | urlquery }}&function={{ $labels.function | urlquery }}{{ with $labels.version }}&version={{ . | urlquery }}{{ end }}{{ with $labels.environment }}&in.environment={{ . | urlquery }}{{ end }}{{ with $labels.cluster }}&in.cluster={{ . | urlquery }}{{ end }}{{ with $labels.namespace }}&in.namespace={{ . | urlquery }}{{ end }}&tenant={{ $labels.tenant | urlquery }}'
            runbook: docs/operations/runbook.md#profileregression
        - alert: FlamestoreEvaluationFailing
          expr: sum by (task) (increase(flamestore_tenant_job_runs_total{result="failure"}[15m])) > 0
          for: 30m
          labels:
            severity: warning
          annotations:
            summary: "The task {{ $labels.task }} has been failing for 30 minutes"
            description: "At least one tenant is not evaluated. The log of the query-frontend names it."
            runbook: docs/operations/runbook.md#flamestoreevaluationfailing
        - alert: FlamestoreAlertsNotDelivered
          expr: |
            sum(increase(flamestore_alertmanager_requests_total{result="failure"}[15m])) > 0
            unless sum(increase(flamestore_alertmanager_requests_total{result="success"}[15m])) > 0
          for: 15m
          labels:
            severity: warning
          annotations:
            summary: "No Alertmanager accepts the alerts of Flamestore"
            description: "Regressions are found and stored, but all requests to regressions.alertmanager_urls fail."
            runbook: docs/operations/runbook.md#flamestorealertsnotdelivered
---
# Source: flamestore/templates/monitoring.yaml
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: profiles-flamestore-services
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
spec:
  # Alerts for the resource usage of services, which is calculated from their profiles. The label `profile_type` is in the links to the
  # comparison of the profiles. Replace https://profiles.example.com with the URL of your web UI.
  groups:
    - name: flamestore-usage
      interval: 1m
      rules:
        # CPU cores used by all processes of a service. The SDK for Node.js sends its CPU time in a wall profile.
        - record: service:flamestore_cpu_cores:rate5m
          expr: |
            sum by (tenant, service_name, profile_type) (
              rate(flamestore_profile_value_total{profile_type=~"(process_cpu|wall):cpu:nanoseconds:.*", service_name!="other"}[5m])
            ) / 1e9
        # Average memory in use per process, in bytes.
        - record: service:flamestore_memory_bytes:avg10m
          expr: |
            sum by (tenant, service_name, profile_type) (
              increase(flamestore_profile_value_total{profile_type=~"memory:inuse_space:bytes:.*", service_name!="other"}[10m])
            )
            / (sum by (tenant, service_name, profile_type) (
              increase(flamestore_profile_value_profiles_total{profile_type=~"memory:inuse_space:bytes:.*", service_name!="other"}[10m])
            ) > 0)
        # Average of 24 hours. Absent until there are a few hours of data.
        - record: service:flamestore_cpu_cores:avg24h
          expr: |
            avg_over_time(service:flamestore_cpu_cores:rate5m[24h])
            and count_over_time(service:flamestore_cpu_cores:rate5m[24h]) > 360
        - record: service:flamestore_memory_bytes:avg6h
          expr: |
            avg_over_time(service:flamestore_memory_bytes:avg10m[6h])
            and count_over_time(service:flamestore_memory_bytes:avg10m[6h]) > 180
        # Relative growth over the average: 0.5 means 50 % more. Ignores services with less than 0.05 cores.
        - record: service:flamestore_cpu_growth:ratio
          expr: |
            (service:flamestore_cpu_cores:rate5m > 0.05) / service:flamestore_cpu_cores:avg24h - 1
        - record: service:flamestore_memory_growth:ratio
          expr: service:flamestore_memory_bytes:avg10m / service:flamestore_memory_bytes:avg6h - 1
  
    - name: flamestore-regressions
      interval: 1m
      rules:
        - alert: ServiceCpuHigh
          expr: service:flamestore_cpu_growth:ratio > 0.5
          for: 15m
          labels:
            severity: warning
          annotations:
            summary: "{{ $labels.service_name }} uses {{ $value | humanizePercentage }} more CPU than usual"
            description: "Compared with its average of the last 24 hours, for 15 minutes."
            comparison: 'https://profiles.example.com/diff?leftQuery={{ $labels.profile_type | urlquery }}%7Bservice_name%3D%22{{ $labels.service_name | urlquery }}%22%7D&leftFrom=now-25h&leftUntil=now-24h&rightQuery={{ $labels.profile_type | urlquery }}%7Bservice_name%3D%22{{ $labels.service_name | urlquery }}%22%7D&rightFrom=now-1h&rightUntil=now'
            runbook: docs/operations/runbook.md#servicecpuhigh
        - alert: ServiceCpuHigh
          expr: service:flamestore_cpu_growth:ratio > 1
          for: 15m
          labels:
            severity: critical
          annotations:
            summary: "{{ $labels.service_name }} uses {{ $value | humanizePercentage }} more CPU than usual"
            description: "Compared with its average of the last 24 hours, for 15 minutes."
            comparison: 'https://profiles.example.com/diff?leftQuery={{ $labels.profile_type | urlquery }}%7Bservice_name%3D%22{{ $labels.service_name | urlquery }}%22%7D&leftFrom=now-25h&leftUntil=now-24h&rightQuery={{ $labels.profile_type | urlquery }}%7Bservice_name%3D%22{{ $labels.service_name | urlquery }}%22%7D&rightFrom=now-1h&rightUntil=now'
            runbook: docs/operations/runbook.md#servicecpuhigh
        - alert: ServiceMemoryHigh
          expr: service:flamestore_memory_growth:ratio > 0.25
          for: 30m
          labels:
            severity: warning
          annotations:
            summary: "{{ $labels.service_name }} holds {{ $value | humanizePercentage }} more memory than usual"
            description: "Compared with its average of the last 6 hours, for 30 minutes."
            comparison: 'https://profiles.example.com/diff?leftQuery={{ $labels.profile_type | urlquery }}%7Bservice_name%3D%22{{ $labels.service_name | urlquery }}%22%7D&leftFrom=now-7h&leftUntil=now-6h&rightQuery={{ $labels.profile_type | urlquery }}%7Bservice_name%3D%22{{ $labels.service_name | urlquery }}%22%7D&rightFrom=now-1h&rightUntil=now'
            runbook: docs/operations/runbook.md#servicememoryhigh
        - alert: ServiceMemoryHigh
          expr: service:flamestore_memory_growth:ratio > 0.5
          for: 30m
          labels:
            severity: critical
          annotations:
            summary: "{{ $labels.service_name }} holds {{ $value | humanizePercentage }} more memory than usual"
            description: "Compared with its average of the last 6 hours, for 30 minutes."
            comparison: 'https://profiles.example.com/diff?leftQuery={{ $labels.profile_type | urlquery }}%7Bservice_name%3D%22{{ $labels.service_name | urlquery }}%22%7D&leftFrom=now-7h&leftUntil=now-6h&rightQuery={{ $labels.profile_type | urlquery }}%7Bservice_name%3D%22{{ $labels.service_name | urlquery }}%22%7D&rightFrom=now-1h&rightUntil=now'
            runbook: docs/operations/runbook.md#servicememoryhigh
        - alert: ServiceMemoryLeak
          expr: |
            predict_linear(service:flamestore_memory_bytes:avg10m[6h], 86400) > 2 * service:flamestore_memory_bytes:avg10m
            and count_over_time(service:flamestore_memory_bytes:avg10m[6h]) > 180
          for: 1h
          labels:
            severity: warning
          annotations:
            summary: "{{ $labels.service_name }} will hold twice as much memory within a day"
            description: "At the pace of the last 6 hours it reaches {{ $value | humanize1024 }}B in 24 hours."
            comparison: 'https://profiles.example.com/diff?leftQuery={{ $labels.profile_type | urlquery }}%7Bservice_name%3D%22{{ $labels.service_name | urlquery }}%22%7D&leftFrom=now-7h&leftUntil=now-6h&rightQuery={{ $labels.profile_type | urlquery }}%7Bservice_name%3D%22{{ $labels.service_name | urlquery }}%22%7D&rightFrom=now-1h&rightUntil=now'
            runbook: docs/operations/runbook.md#servicememoryleak
        - alert: SeveralServicesCpuHigh
          expr: |
            service:flamestore_cpu_growth:ratio > 0.3
            and on (tenant) count by (tenant) (
              max by (tenant, service_name) (service:flamestore_cpu_growth:ratio) > 0.3
            ) >= 2
          for: 15m
          labels:
            severity: critical
          annotations:
            summary: "{{ $labels.service_name }} and others use at least 30 % more CPU than usual"
            description: "One of two or more services of tenant {{ $labels.tenant }}: they may share a cause, such as a dependency, a release or the load."
            comparison: 'https://profiles.example.com/diff?leftQuery={{ $labels.profile_type | urlquery }}%7Bservice_name%3D%22{{ $labels.service_name | urlquery }}%22%7D&leftFrom=now-25h&leftUntil=now-24h&rightQuery={{ $labels.profile_type | urlquery }}%7Bservice_name%3D%22{{ $labels.service_name | urlquery }}%22%7D&rightFrom=now-1h&rightUntil=now'
            runbook: docs/operations/runbook.md#severalservicescpuhigh
---
# Source: flamestore/templates/monitoring.yaml
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: profiles-flamestore
  namespace: observability
  labels:
    helm.sh/chart: flamestore-0.8.0-dev
    app.kubernetes.io/name: flamestore
    app.kubernetes.io/instance: profiles
    app.kubernetes.io/version: "0.8.0-dev"
    app.kubernetes.io/managed-by: Helm
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: flamestore
      app.kubernetes.io/instance: profiles
    matchExpressions:
      - key: prometheus.io/service-monitor
        operator: NotIn
        values: ["false"]
  endpoints:
    - port: http2
      path: /metrics
      authorization:
        credentials:
          name: profiles-flamestore-tokens
          key: monitor
      interval: 15s
      scrapeTimeout: 10s
      relabelings:
        # The rules and dashboards know the processes by this name, whatever the release is called.
        - targetLabel: job
          replacement: flamestore
        - sourceLabels: [__meta_kubernetes_service_label_app_kubernetes_io_component]
          targetLabel: component
---
# Source: flamestore/templates/test.yaml
# Pushes a profile of the service helm-test as an SDK would, and queries it as Grafana would.
apiVersion: v1
kind: Pod
metadata:
  name: profiles-flamestore-test
  namespace: observability
  labels:
    # Not those of the release, whose Services would lead here.
    app.kubernetes.io/name: flamestore-test
    app.kubernetes.io/instance: profiles
  annotations:
    helm.sh/hook: test
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    flamestore/stacks: |
      main;work 30
      main;idle 5
spec:
  # A network plugin may take some seconds to admit a new pod.
  restartPolicy: OnFailure
  activeDeadlineSeconds: 90
  automountServiceAccountToken: false
  securityContext:
    fsGroup: 10001
    fsGroupChangePolicy: OnRootMismatch
    runAsGroup: 10001
    runAsNonRoot: true
    runAsUser: 10001
    seccompProfile:
      type: RuntimeDefault
  initContainers:
    - name: push
      image: flamestore:0.8.0-dev
      imagePullPolicy: IfNotPresent
      securityContext:
        allowPrivilegeEscalation: false
        capabilities:
          drop:
          - ALL
        readOnlyRootFilesystem: true
      command: [/usr/bin/flamectl, push, /profile/stacks, --service=helm-test, --format=folded]
      env:
        - name: FLAMESTORE_URL
          value: http://profiles-flamestore.observability.svc:4040
        - name: FLAMESTORE_TOKEN
          valueFrom:
            secretKeyRef:
              name: profiles-flamestore-tokens
              key: writer
      volumeMounts:
        - name: profile
          mountPath: /profile
  containers:
    - name: query
      image: flamestore:0.8.0-dev
      imagePullPolicy: IfNotPresent
      securityContext:
        allowPrivilegeEscalation: false
        capabilities:
          drop:
          - ALL
        readOnlyRootFilesystem: true
      command: [/usr/bin/flamectl, query, helm-test]
      env:
        - name: FLAMESTORE_URL
          value: http://profiles-flamestore.observability.svc:4040
        - name: FLAMESTORE_TOKEN
          valueFrom:
            secretKeyRef:
              name: profiles-flamestore-tokens
              key: grafana
  volumes:
    - name: profile
      downwardAPI:
        items:
          - path: stacks
            fieldRef:
              fieldPath: metadata.annotations['flamestore/stacks']

