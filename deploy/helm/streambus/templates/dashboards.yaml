{{- with .Values.monitoring.dashboards }}
{{- if .enabled }}
{{- $options := . }}
{{- $files := $.Files.Glob "files/dashboards/*.json" }}
{{- if not $files }}{{ fail "files/dashboards is missing: package the chart in a clone" }}{{ end }}
{{- /* One ConfigMap each, because a ConfigMap holds at most 1 MiB. */}}
{{- range $path, $_ := $files }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "streambus.name" $ }}-dashboard-{{ base $path | trimPrefix "streambus-" | trimSuffix ".json" }}
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    {{- merge dict $options.labels (include "streambus.labels" $ | fromYaml) | toYaml | nindent 4 }}
  {{- with $options.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
data:
  {{ base $path }}: {{ $.Files.Get $path | fromJson | toRawJson | quote }}
{{- end }}
{{- end }}
{{- end }}
