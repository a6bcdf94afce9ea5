{{- if .Values.podDisruptionBudget.enabled -}}
# Node drains evict one broker at a time. A single broker is unavailable while it moves.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "streambus.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "streambus.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  # A broker that is not ready must not block a drain.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app: {{ include "streambus.name" . }}
{{- end }}
