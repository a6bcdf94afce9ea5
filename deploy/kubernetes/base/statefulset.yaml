apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: streambus
  labels:
    app: streambus
spec:
  # Use deploy/kubernetes/cluster for more. Scaling this manifest starts unrelated brokers behind one Service.
  replicas: 1
  serviceName: streambus-headless
  # With OrderedReady, the first broker of a cluster would wait forever for a quorum.
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
  # Data outlives the StatefulSet.
  persistentVolumeClaimRetentionPolicy:
    whenDeleted: Retain
    whenScaled: Retain
  selector:
    matchLabels:
      app: streambus
  template:
    metadata:
      labels:
        app: streambus
      annotations:
        # For annotation-based discovery.
        prometheus.io/scrape: 'true'
        prometheus.io/path: /metrics
        prometheus.io/port: '8080'
    spec:
      serviceAccountName: streambus
      automountServiceAccountToken: false
      # Service variables would start with STREAMBUS_ and be taken for settings.
      enableServiceLinks: false
      # Must exceed shutdown.grace.ms plus the final fsyncs.
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        # Changes the volume's group only once, because that takes minutes with many segments.
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      # Spreads brokers over nodes.
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app: streambus
      containers:
        - name: streambus
          image: streambus:0.1.0
          imagePullPolicy: IfNotPresent
          ports:
            - name: kafka
              containerPort: 9092
            - name: metrics
              containerPort: 8080
            - name: schemas
              containerPort: 8081
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            # The pod's ordinal. Needs Kubernetes 1.28 or later.
            - name: STREAMBUS_NODE_ID
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['apps.kubernetes.io/pod-index']
            - name: STREAMBUS_LISTENERS
              value: PLAINTEXT://:9092
            # Advertises the pod's own name, because clients must reach a specific broker.
            - name: STREAMBUS_ADVERTISED_LISTENERS
              value: PLAINTEXT://$(POD_NAME).streambus-headless.$(POD_NAMESPACE).svc:9092
            - name: STREAMBUS_ADMIN_LISTENER
              value: ':8080'
            # A subdirectory, because the root of an ext4 volume has a root-owned lost+found.
            - name: STREAMBUS_LOG_DIRS
              value: /data/log
            - name: STREAMBUS_ENVIRONMENT
              value: production
            # An OTLP/HTTP collector for traces.
            #   value: http://otel-collector.monitoring.svc:4318
          # Covers a slow node. The admin port responds during log recovery.
          startupProbe:
            httpGet:
              path: /health/live
              port: metrics
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 60
          # Not /health: a restart does not fix what it reports, such as a full disk.
          livenessProbe:
            httpGet:
              path: /health/live
              port: metrics
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 3
          readinessProbe:
            httpGet:
              path: /health/ready
              port: metrics
            periodSeconds: 5
            timeoutSeconds: 3
            successThreshold: 1
            failureThreshold: 3
          resources:
            requests:
              cpu: 250m
              memory: 512Mi
            # No CPU limit, because a throttled broker misses heartbeats. The page cache counts as memory but is
            # reclaimable.
            limits:
              memory: 2Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: data
              mountPath: /data
            - name: tmp
              mountPath: /tmp
      volumes:
        # Node's compile cache.
        - name: tmp
          emptyDir:
            sizeLimit: 64Mi
  volumeClaimTemplates:
    - metadata:
        name: data
        labels:
          app: streambus
      spec:
        accessModes: [ReadWriteOnce]
        # Prefer a fast local class to the default: every write with acks=all waits for an fsync.
        # storageClassName: fast
        resources:
          requests:
            storage: 20Gi
