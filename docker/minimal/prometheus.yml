# Prometheus configuration for compose.yaml in this folder.

global:
  scrape_interval: 15s
  scrape_timeout: 10s
  evaluation_interval: 15s

rule_files:
  - /etc/prometheus/rules/streambus-*.yml

scrape_configs:
  - job_name: streambus
    metrics_path: /metrics
    static_configs:
      - targets: ['streambus:8080']

  - job_name: prometheus
    static_configs:
      - targets: ['localhost:9090']
