# For deploy/compose/cluster.yaml.
global:
  scrape_interval: 15s
  evaluation_interval: 30s

rule_files:
  - rules/*.yaml

scrape_configs:
  - job_name: flamestore
    # The file is empty if the server checks no credentials.
    authorization:
      credentials_file: token
    static_configs:
      - targets: [distributor:4040]
        labels: { component: distributor }
      - targets: [ingester-1:4040, ingester-2:4040]
        labels: { component: ingester }
      - targets: [querier:4040]
        labels: { component: querier }
      - targets: [query-frontend:4040]
        labels: { component: query-frontend }
      - targets: [store-gateway:4040]
        labels: { component: store-gateway }
      - targets: [compactor:4040]
        labels: { component: compactor }
