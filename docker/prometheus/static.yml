# Prometheus configuration for a broker on the same machine. Alertmanager uses port 9095, because its default, 9093, is
# the inter-broker port.

global:
  scrape_interval: 15s
  scrape_timeout: 10s
  evaluation_interval: 15s

rule_files:
  - /etc/prometheus/rules/streambus-*.yml

alerting:
  alertmanagers:
    - static_configs:
        - targets: ['localhost:9095']

scrape_configs:
  - job_name: streambus
    metrics_path: /metrics
    static_configs:
      - targets: ['localhost:8080']

  - job_name: prometheus
    static_configs:
      - targets: ['localhost:9090']
