# Prometheus configuration for a cluster. Scrape every broker: each exports only its own metrics.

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
  - job_name: streambus-cluster
    metrics_path: /metrics
    static_configs:
      - targets:
          - 'broker-1:8080'
          - 'broker-2:8080'
          - 'broker-3:8080'
        labels:
          cluster: production
          environment: prod
          region: eu-west-1
    relabel_configs:
      # BrokerDown and other alerts select job="streambus".
      - target_label: job
        replacement: streambus

  - job_name: prometheus
    static_configs:
      - targets: ['localhost:9090']
