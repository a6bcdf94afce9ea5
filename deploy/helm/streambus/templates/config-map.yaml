{{- if include "streambus.files" . -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "streambus.name" . | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "streambus.labels" . | nindent 4 }}
data:
  {{- include "streambus.files" . | trim | nindent 2 }}
{{- end }}
