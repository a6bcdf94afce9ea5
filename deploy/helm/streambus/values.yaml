# The values of the StreamBus chart. docs/KUBERNETES.md explains each feature.

# The number of brokers. Lowering it removes the brokers with the highest ids.
replicas: 3

scaleDown:
  # A hook decommissions the brokers that an upgrade or a rollback removes. Give Helm a --timeout that covers the copying.
  decommission: true
  # A Secret whose key client.properties has the hook's login. With sasl.enabled, there is no hook without it.
  clientSecretName: ''

# Replaces the name of the objects, which is the release name, followed by "-streambus" unless it contains that.
fullnameOverride: ''

image:
  # No image is published: build docker/Dockerfile and push it to your registry.
  repository: registry.example.com/streambus
  # Default: the chart's appVersion.
  tag: ''
  pullPolicy: IfNotPresent
  # Names of Secrets.
  pullSecrets: []

# Broker settings by their Kafka names, such as `log.retention.hours: 72`. A change restarts the brokers.
config: {}

# Topics, ACLs, quotas, users and schemas in the format of `streambus apply`, as a map or with --set-file. Brokers apply
# it at startup and delete nothing. A change restarts the brokers.
apply: {}

# Names of Secrets to mount at /etc/streambus/secrets/NAME, for password files, tokens and keystores.
secretMounts: []
extraEnv: []
extraEnvFrom: []
# Additional volumes of the pod, and their mounts in the broker's container.
extraVolumes: []
extraVolumeMounts: []

serviceAccount:
  # For example, eks.amazonaws.com/role-arn gives the brokers an IAM role for tiered storage.
  annotations: {}

updates:
  # Guarded: a rolling update that pauses while another broker is not ready. It needs Kubernetes 1.30 and the permission
  # to create ValidatingAdmissionPolicies. OnDelete: a pod is updated only when you delete it.
  strategy: Guarded
  # Applies the policies to equally named releases in all namespaces. For manifests rendered without a namespace.
  allNamespaces: false
  # How long a restarted broker must be ready before the next one restarts.
  minReadySeconds: 15

rack:
  # Sets broker.rack to a label of the pod's node, and spreads the pods over its values. Creates a ClusterRole.
  enabled: false
  nodeLabel: topology.kubernetes.io/zone

tls:
  # TLS on the Kafka listeners, and mTLS between brokers. The schema registry and the admin port stay plain HTTP.
  enabled: false
  # A cert-manager issuer, such as {kind: ClusterIssuer, name: internal}. If set, cert-manager creates both Secrets.
  issuerRef: {}
  # The brokers' certificate: tls.crt, tls.key and ca.crt. Default: NAME-tls.
  secretName: ''
  # A CA only for the inter-broker port: tls.crt and tls.key. Default: NAME-cluster-ca.
  clusterCaSecretName: ''
  # none, requested or required. Client certificates are verified against ca.crt.
  clientAuth: none

sasl:
  # SCRAM authentication on the Kafka listeners; needs TLS. Users come from `apply`, or scram.users.file in `config`.
  enabled: false

external:
  # A second listener, with one Service for each broker and one for bootstrapping.
  enabled: false
  # LoadBalancer, NodePort, or ClusterIP behind your own proxy.
  type: LoadBalancer
  # The advertised host; {id} is the broker id, as in kafka-{id}.example.com. Default: the address of the broker's
  # load balancer, or of its node with NodePort, which creates a ClusterRole.
  host: ''
  # The advertised port. Default: the port of the broker's Service, or its node port.
  advertisedPort: 0
  # With NodePort: the bootstrap Service has this port, and broker N this port + 1 + N. 0 lets Kubernetes choose.
  firstNodePort: 0
  # For each Service. {id} is the broker id, or "bootstrap".
  annotations: {}
  loadBalancerSourceRanges: []

ports:
  kafka: 9092
  brokers: 9093
  external: 9094
  metrics: 8080
  schemas: 8081

# Kubernetes does not allow changing these after the installation.
storage:
  size: 20Gi
  # Prefer a fast local class to the default: every write with acks=all waits for an fsync.
  className: ''

# No CPU limit, because a throttled broker misses heartbeats. The page cache counts as memory but is reclaimable.
resources:
  requests:
    cpu: 250m
    memory: 512Mi
  limits:
    memory: 2Gi

podDisruptionBudget:
  enabled: true

monitoring:
  # The labels by which your Prometheus operator selects ServiceMonitors and rules, such as {release: prometheus}.
  labels: {}
  serviceMonitor:
    enabled: false
    interval: 30s
    # Alerts and dashboards tell the releases of one namespace apart by the label `cluster`.
    relabelings:
      - sourceLabels: [__meta_kubernetes_service_label_app]
        targetLabel: cluster
  # Rules and dashboards cover all clusters of a Prometheus: enable them in one release only.
  rules:
    enabled: false
    # starter: nine alerts. full: all alerts, and the recording rules.
    set: full
  dashboards:
    enabled: false
    # The labels and annotations that Grafana's sidecar looks for.
    labels:
      grafana_dashboard: '1'
    annotations: {}

podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  # Changes the volume's group only once, because that takes minutes with many segments.
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault

podLabels: {}
podAnnotations: {}
nodeSelector: {}
tolerations: []
affinity: {}
priorityClassName: ''
