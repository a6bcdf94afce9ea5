apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: streambus
  labels:
    app: streambus
spec:
  # Sets the job to `streambus`, which alerts select. The default would be the Service name, streambus-metrics.
  jobLabel: app
  selector:
    matchLabels:
      app: streambus
  endpoints:
    - port: metrics
      path: /metrics
      interval: 30s
      scrapeTimeout: 10s
      # With several StreamBus clusters, set the label that the dashboards select by.
      # relabelings:
      #   - sourceLabels: [__meta_kubernetes_namespace]
      #     targetLabel: cluster
