{{- if .Values.podDisruptionBudget.enabled -}}
# Node drains evict one broker at a time. A single broker is unavailable while it moves.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "streambus.name" . | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "streambus.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  # In a cluster, an unready broker may still be a voter or a leader. A single unready broker must not block a drain.
  unhealthyPodEvictionPolicy: {{ ternary "IfHealthyBudget" "AlwaysAllow" (gt (int .Values.replicas) 1) }}
  selector:
    matchLabels:
      app: {{ include "streambus.name" . | quote }}
{{- end }}
