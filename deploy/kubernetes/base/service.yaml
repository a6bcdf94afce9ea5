# Generated from deploy/helm/streambus by "npm run kubernetes:manifests". Customize it with a patch.
# The bootstrap address and the schema registry.
apiVersion: v1
kind: Service
metadata:
  name: "streambus"
  labels:
    app: "streambus"
    app.kubernetes.io/name: streambus
    app.kubernetes.io/component: broker
    app.kubernetes.io/part-of: streambus
spec:
  selector:
    app: "streambus"
  ports:
    - name: kafka
      port: 9092
      targetPort: kafka
    - name: schemas
      port: 8081
      targetPort: schemas
