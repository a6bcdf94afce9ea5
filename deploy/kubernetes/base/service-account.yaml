# Generated from deploy/helm/streambus by "npm run kubernetes:manifests". Customize it with a patch.
# The broker does not use the Kubernetes API.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: "streambus"
  labels:
    app: "streambus"
    app.kubernetes.io/name: streambus
    app.kubernetes.io/component: broker
    app.kubernetes.io/part-of: streambus
automountServiceAccountToken: false
