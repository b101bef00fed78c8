# For deploy/compose/compose.yaml.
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
      - targets: [flamestore:4040]
