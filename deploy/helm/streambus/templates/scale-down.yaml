{{- /*
Decommissions the brokers that an upgrade or a rollback removes, before Helm changes the StatefulSet.

A rollback runs the hooks that were rendered for its target revision, and `helm template` cannot look up the StatefulSet.
In both cases the Job reads the current size from a ConfigMap, which Helm updates only after the hook. The Job needs
the brokers only for a scale-down, so that a cluster that is down can still be upgraded or rolled back.

The Job of an upgrade continues after Helm's timeout. A rollback ends that Job by cancelling the decommission.
*/}}
{{- $name := include "streambus.name" . }}
{{- $replicas := int .Values.replicas }}
{{- $secret := (.Values.scaleDown).clientSecretName }}
{{- $liveReplicas := lookup "apps/v1" "StatefulSet" .Release.Namespace $name | dig "spec" "replicas" 0 | int }}
{{- $operations := list }}
{{- if include "streambus.decommissions" . }}
{{- $operations = list "rollback" }}
{{- if or (eq $liveReplicas 0) (gt $liveReplicas $replicas) }}{{ $operations = append $operations "upgrade" }}{{ end }}
{{- end -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-size
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "streambus.labels" . | nindent 4 }}
data:
  replicas: {{ quote $replicas }}
{{- range $operation := $operations }}
{{- with $ }}
{{- /* Not the brokers' labels, which the Services, the disruption budget and the update guard select. */}}
{{- $labels := dict "app" (printf "%s-scale-down" $name) "app.kubernetes.io/part-of" "streambus" }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-pre-{{ $operation }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- toYaml $labels | nindent 4 }}
  annotations:
    helm.sh/hook: pre-{{ $operation }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 0
  template:
    metadata:
      labels:
        {{- merge $labels .Values.podLabels | toYaml | nindent 8 }}
    spec:
      restartPolicy: Never
      {{- include "streambus.podSettings" . | nindent 6 }}
      containers:
        - name: decommission
          image: {{ include "streambus.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command:
            - sh
            - -ec
            - |
              {{- if eq $operation "rollback" }}
              streambus "$@" cluster leave {{ until $replicas | join "," }} --cancel || echo 'no decommission was cancelled'
              {{- end }}
              ids=$(seq -s, {{ $replicas }} $((${CURRENT_REPLICAS:-0} - 1)))
              [ -z "$ids" ] || exec streambus "$@" cluster leave "$ids" --strict --yes
            - decommission
            {{- $bootstrap := list }}
            {{- range until (int (min $replicas 3)) }}
            {{- $bootstrap = append $bootstrap (printf "%s-%d.%s-headless.%s.svc:%d" $name . $name $.Release.Namespace (int $.Values.ports.kafka)) }}
            {{- end }}
            - --bootstrap={{ join "," $bootstrap }}
            {{- if $secret }}
            - --command-config=/etc/streambus/client/client.properties
            {{- end }}
            {{- if .Values.tls.enabled }}
            {{- range include "streambus.clientProperties" . | splitList "\n" }}
            - -X
            - {{ . }}
            {{- end }}
            {{- end }}
          env:
            - name: CURRENT_REPLICAS
              {{- if and $liveReplicas (eq $operation "upgrade") }}
              value: {{ quote $liveReplicas }}
              {{- else }}
              valueFrom:
                configMapKeyRef:
                  name: {{ $name }}-size
                  key: replicas
                  optional: true
              {{- end }}
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
          {{- include "streambus.containerSecurity" . | nindent 10 }}
          {{- $secrets := dict }}
          {{- if .Values.tls.enabled }}{{ $_ := set $secrets "tls" (include "streambus.tlsSecret" .) }}{{ end }}
          {{- if $secret }}{{ $_ := set $secrets "client" $secret }}{{ end }}
          volumeMounts:
            - name: tmp
              mountPath: /tmp
            {{- range $volume, $_ := $secrets }}
            - name: {{ $volume }}
              mountPath: /etc/streambus/{{ $volume }}
            {{- end }}
      volumes:
        - name: tmp
          emptyDir:
            sizeLimit: 64Mi
        {{- range $volume, $secretName := $secrets }}
        - name: {{ $volume }}
          secret:
            secretName: {{ quote $secretName }}
            defaultMode: 0440
            # Argo CD also runs the hook before the first installation.
            optional: true
        {{- end }}
{{- end }}
{{- end }}
