# Generated from deploy/helm/streambus by "npm run kubernetes:manifests". Customize it with a patch.
# Node drains evict one broker at a time. A single broker is unavailable while it moves.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: "streambus"
  labels:
    app: "streambus"
    app.kubernetes.io/name: streambus
    app.kubernetes.io/component: broker
    app.kubernetes.io/part-of: streambus
spec:
  maxUnavailable: 1
  # In a cluster, an unready broker may still be a voter or a leader. A single unready broker must not block a drain.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app: "streambus"
