# Generated from deploy/helm/streambus by "npm run kubernetes:manifests". Customize it with a patch.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: "streambus"
  labels:
    app: "streambus"
    app.kubernetes.io/name: streambus
    app.kubernetes.io/component: broker
    app.kubernetes.io/part-of: streambus
spec:
  # These are the settings of a single broker. Scaling this object starts unrelated brokers behind one Service.
  replicas: 1
  serviceName: streambus-headless
  # With OrderedReady, the first pod would wait forever for a quorum, and one failed pod would block recreating others.
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
    # Makes a pod that is deleted during an update return with the new revision.
    rollingUpdate:
      partition: 0
  # Data outlives the StatefulSet.
  persistentVolumeClaimRetentionPolicy:
    whenDeleted: Retain
    whenScaled: Retain
  selector:
    matchLabels:
      app: "streambus"
  template:
    metadata:
      labels:
        app: streambus
        app.kubernetes.io/component: broker
        app.kubernetes.io/name: streambus
        app.kubernetes.io/part-of: streambus
      annotations:
        prometheus.io/path: /metrics
        prometheus.io/port: "8080"
        prometheus.io/scrape: "true"
    spec:
      serviceAccountName: "streambus"
      # Must exceed shutdown.grace.ms plus the final fsyncs.
      terminationGracePeriodSeconds: 60
      automountServiceAccountToken: false
      # Service variables would start with STREAMBUS_ and be taken for settings.
      enableServiceLinks: false
      securityContext:
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 1000
        runAsNonRoot: true
        runAsUser: 1000
        seccompProfile:
          type: RuntimeDefault
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app: "streambus"
      containers:
        - name: streambus
          image: streambus:0.4.0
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
            # For the CLI under `kubectl exec`.
            - name: STREAMBUS_BOOTSTRAP
              value: $(POD_NAME).streambus-headless.$(POD_NAMESPACE).svc:9092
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
            limits:
              memory: 2Gi
            requests:
              cpu: 250m
              memory: 512Mi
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
          app: "streambus"
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 20Gi
