# Prometheus configuration for docker/compose.yaml. The broker job must be named `streambus`, which alerts select.

global:
  scrape_interval: 15s
  scrape_timeout: 10s
  evaluation_interval: 15s

rule_files:
  - /etc/prometheus/rules/streambus-*.yml

alerting:
  alertmanagers:
    - static_configs:
        - targets: ['alertmanager:9093']

scrape_configs:
  - job_name: streambus
    metrics_path: /metrics
    static_configs:
      # The service name; localhost would be the Prometheus container.
      - targets: ['streambus:8080']
        labels:
          cluster: local
          environment: development
          region: local

  - job_name: prometheus
    static_configs:
      - targets: ['localhost:9090']

  - job_name: alertmanager
    static_configs:
      - targets: ['alertmanager:9093']

  - job_name: grafana
    static_configs:
      - targets: ['grafana:3000']

  - job_name: loki
    static_configs:
      - targets: ['loki:3100']

  - job_name: alloy
    static_configs:
      - targets: ['alloy:12345']

  - job_name: jaeger
    static_configs:
      - targets: ['jaeger:8888']

  # DNS discovery, so that there is no target and no alert unless the `host` profile is running.
  - job_name: node
    dns_sd_configs:
      - names: [node-exporter]
        type: A
        port: 9100
        refresh_interval: 30s
    relabel_configs:
      - target_label: instance
        replacement: node-exporter:9100
