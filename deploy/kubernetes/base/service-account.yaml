# The broker does not use the Kubernetes API.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: streambus
  labels:
    app: streambus
automountServiceAccountToken: false
