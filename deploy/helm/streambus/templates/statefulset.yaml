{{- $name := include "streambus.name" . }}
{{- $isCluster := gt (int .Values.replicas) 1 }}
{{- $files := include "streambus.files" . }}
{{- $discovers := include "streambus.discovers" . -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "streambus.labels" . | nindent 4 }}
spec:
  {{- if not $isCluster }}
  # These are the settings of a single broker. Scaling this object starts unrelated brokers behind one Service.
  {{- end }}
  replicas: {{ .Values.replicas }}
  serviceName: {{ $name }}-headless
  # With OrderedReady, the first pod would wait forever for a quorum, and one failed pod would block recreating others.
  podManagementPolicy: Parallel
  updateStrategy:
    {{- if eq .Values.updates.strategy "OnDelete" }}
    type: OnDelete
    {{- else }}
    type: RollingUpdate
    # Makes a pod that is deleted during an update return with the new revision.
    rollingUpdate:
      partition: 0
    {{- end }}
  {{- if $isCluster }}
  minReadySeconds: {{ .Values.updates.minReadySeconds }}
  {{- end }}
  # Data outlives the StatefulSet.
  persistentVolumeClaimRetentionPolicy:
    whenDeleted: Retain
    whenScaled: Retain
  selector:
    matchLabels:
      app: {{ $name | quote }}
  template:
    metadata:
      labels:
        {{- merge (include "streambus.labels" . | fromYaml) .Values.podLabels | toYaml | nindent 8 }}
      {{- $annotations := dict "prometheus.io/scrape" "true" "prometheus.io/path" "/metrics" "prometheus.io/port" (toString .Values.ports.metrics) }}
      {{- if $files }}{{ $_ := set $annotations "checksum/config" (sha256sum $files) }}{{ end }}
      annotations:
        {{- mergeOverwrite $annotations .Values.podAnnotations | toYaml | nindent 8 }}
    spec:
      serviceAccountName: {{ $name | quote }}
      # Must exceed shutdown.grace.ms plus the final fsyncs.
      terminationGracePeriodSeconds: 60
      {{- include "streambus.podSettings" . | nindent 6 }}
      {{- with .Values.affinity }}{{ dict "affinity" . | toYaml | nindent 6 }}{{ end }}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app: {{ $name | quote }}
        {{- if and .Values.rack.enabled (ne .Values.rack.nodeLabel "kubernetes.io/hostname") }}
        # Strict, because a zonal volume keeps a pod in its first zone forever.
        - maxSkew: 1
          topologyKey: {{ .Values.rack.nodeLabel | quote }}
          whenUnsatisfiable: DoNotSchedule
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels:
              app: {{ $name | quote }}
        {{- end }}
      {{- $rejoins := and $isCluster (.Values.scaleDown).decommission }}
      {{- if or $rejoins $discovers }}
      initContainers:
      {{- end }}
      {{- if $rejoins }}
        # Lets a decommissioned broker rejoin in a new pod, as after a scale-up, but not when its container restarts.
        - name: rejoin
          image: {{ include "streambus.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command: [rm, -f, /data/log/left-the-cluster]
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
          {{- include "streambus.containerSecurity" . | nindent 10 }}
          volumeMounts:
            - name: data
              mountPath: /data
      {{- end }}
      {{- if $discovers }}
        - name: discover
          image: {{ include "streambus.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command:
            - node
            - /etc/streambus/config/discover.mjs
            - /etc/streambus/config/streambus.yaml
            - /etc/streambus/discovered/streambus.yaml
          env:
            {{- include "streambus.discoverEnv" . | nindent 12 }}
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
          {{- include "streambus.containerSecurity" . | nindent 10 }}
          volumeMounts:
            - name: config
              mountPath: /etc/streambus/config
            - name: discovered
              mountPath: /etc/streambus/discovered
            - name: api
              mountPath: /etc/streambus/api
      {{- end }}
      containers:
        - name: streambus
          image: {{ include "streambus.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          ports:
            - name: kafka
              containerPort: {{ .Values.ports.kafka }}
            - name: metrics
              containerPort: {{ .Values.ports.metrics }}
            - name: schemas
              containerPort: {{ .Values.ports.schemas }}
            {{- if .Values.external.enabled }}
            - name: external
              containerPort: {{ .Values.ports.external }}
            {{- end }}
            {{- if $isCluster }}
            - name: brokers
              containerPort: {{ .Values.ports.brokers }}
            {{- end }}
          env:
            {{- include "streambus.brokerEnv" . | nindent 12 }}
            {{- with .Values.extraEnv }}{{ toYaml . | nindent 12 }}{{ end }}
          {{- with .Values.extraEnvFrom }}
          envFrom:
            {{- toYaml . | nindent 12 }}
          {{- end }}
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
              path: /health/ready{{ if $isCluster }}?synced=1&strict=1{{ end }}
              port: metrics
            periodSeconds: 5
            timeoutSeconds: 3
            successThreshold: 1
            failureThreshold: 3
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
          {{- include "streambus.containerSecurity" . | nindent 10 }}
          volumeMounts:
            - name: data
              mountPath: /data
            - name: tmp
              mountPath: /tmp
            {{- if $files }}
            - name: config
              mountPath: /etc/streambus/config
            {{- end }}
            {{- if $discovers }}
            - name: discovered
              mountPath: /etc/streambus/discovered
              readOnly: true
            {{- end }}
            {{- if .Values.tls.enabled }}
            - name: tls
              mountPath: /etc/streambus/tls
            - name: cluster-ca
              mountPath: /etc/streambus/cluster-ca
            {{- end }}
            {{- range $index, $secret := .Values.secretMounts }}
            - name: secret-{{ $index }}
              mountPath: /etc/streambus/secrets/{{ $secret }}
            {{- end }}
            {{- with .Values.extraVolumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
      volumes:
        # Node's compile cache.
        - name: tmp
          emptyDir:
            sizeLimit: 64Mi
        {{- if $files }}
        - name: config
          configMap:
            name: {{ $name | quote }}
        {{- end }}
        {{- if $discovers }}
        - name: discovered
          emptyDir:
            sizeLimit: 2Mi
        # Only the init container gets an API token.
        - name: api
          projected:
            sources:
              - serviceAccountToken:
                  path: token
              - configMap:
                  name: kube-root-ca.crt
        {{- end }}
        {{- $secrets := dict }}
        {{- if .Values.tls.enabled }}
        {{- $secrets = dict "tls" (include "streambus.tlsSecret" .) "cluster-ca" (include "streambus.clusterCaSecret" .) }}
        {{- end }}
        {{- range $index, $secret := .Values.secretMounts }}{{ $_ := set $secrets (printf "secret-%d" $index) $secret }}{{ end }}
        {{- range $volume, $secret := $secrets }}
        - name: {{ $volume }}
          secret:
            secretName: {{ quote $secret }}
            defaultMode: 0440
        {{- end }}
        {{- with .Values.extraVolumes }}{{ toYaml . | nindent 8 }}{{ end }}
  volumeClaimTemplates:
    - metadata:
        name: data
        labels:
          app: {{ $name | quote }}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.storage.size }}
