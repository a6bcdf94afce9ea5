# Generated from deploy/helm/streambus by "npm run kubernetes:manifests". Customize it with a patch.
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: "streambus"
  labels:
    app: streambus
    app.kubernetes.io/component: broker
    app.kubernetes.io/name: streambus
    app.kubernetes.io/part-of: streambus
spec:
  # Sets the job to `streambus`, which alerts select. The default would be the Service name.
  jobLabel: app.kubernetes.io/name
  selector:
    matchLabels:
      app: "streambus"
  endpoints:
    - port: metrics
      path: /metrics
      interval: 30s
