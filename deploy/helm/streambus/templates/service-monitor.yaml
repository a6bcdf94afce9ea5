{{- with .Values.monitoring.serviceMonitor }}
{{- if .enabled -}}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "streambus.name" $ | quote }}
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    {{- merge dict $.Values.monitoring.labels (include "streambus.labels" $ | fromYaml) | toYaml | nindent 4 }}
spec:
  # Sets the job to `streambus`, which alerts select. The default would be the Service name.
  jobLabel: app.kubernetes.io/name
  selector:
    matchLabels:
      app: {{ include "streambus.name" $ | quote }}
  endpoints:
    - port: metrics
      path: /metrics
      interval: {{ .interval }}
      {{- with .relabelings }}
      relabelings:
        {{- toYaml . | nindent 8 }}
      {{- end }}
{{- end }}
{{- end }}
