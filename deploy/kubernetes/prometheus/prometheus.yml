# Prometheus configuration with pod discovery, without the operator. Its service account needs rbac.yaml, and the rules
# belong in /etc/prometheus/rules. See docs/KUBERNETES.md.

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
  - job_name: streambus-k8s
    metrics_path: /metrics
    kubernetes_sd_configs:
      - role: pod
        # To discover all namespaces, remove this and make rbac.yaml a ClusterRole.
        namespaces:
          names: [streambus]
    relabel_configs:
      # The pods of every Helm release, and pods whose label `app` is `streambus` or `streambus-broker`.
      - source_labels: [__meta_kubernetes_pod_label_app, __meta_kubernetes_pod_label_app_kubernetes_io_name]
        action: keep
        regex: streambus(-broker)?;.*|.*;streambus
      # Discovery yields one target per container port; keep the admin port.
      - source_labels: [__meta_kubernetes_pod_container_port_name]
        action: keep
        regex: metrics
      # Terminated pods keep their address for a while.
      - source_labels: [__meta_kubernetes_pod_phase]
        action: drop
        regex: (Failed|Succeeded)
      - source_labels: [__meta_kubernetes_pod_name]
        target_label: instance
      - source_labels: [__meta_kubernetes_namespace]
        target_label: namespace
      # Tells the Helm releases of one namespace apart. The default name gets no label, so its series keep their identity.
      - source_labels: [__meta_kubernetes_pod_label_app]
        regex: streambus(?:-broker)?|(.*)
        target_label: cluster
      # BrokerDown and other alerts select job="streambus".
      - target_label: job
        replacement: streambus
