# Generated from deploy/helm/streambus by "npm run kubernetes:manifests". Customize it with a patch.
# The ServiceMonitor's target. If another Service with this `app` had a port `metrics`, brokers would be scraped twice.
apiVersion: v1
kind: Service
metadata:
  name: streambus-metrics
  labels:
    app: "streambus"
    app.kubernetes.io/name: streambus
    app.kubernetes.io/component: broker
    app.kubernetes.io/part-of: streambus
spec:
  selector:
    app: "streambus"
  ports:
    - name: metrics
      port: 8080
      targetPort: metrics
