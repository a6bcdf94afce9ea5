# Generated from deploy/helm/streambus by "npm run kubernetes:manifests". Customize it with a patch.
# Gives each broker the DNS name that it advertises.
apiVersion: v1
kind: Service
metadata:
  name: streambus-headless
  labels:
    app: "streambus"
    app.kubernetes.io/name: streambus
    app.kubernetes.io/component: broker
    app.kubernetes.io/part-of: streambus
spec:
  clusterIP: None
  # Brokers must resolve each other before they are ready.
  publishNotReadyAddresses: true
  selector:
    app: "streambus"
  ports:
    - name: kafka
      port: 9092
      targetPort: kafka
