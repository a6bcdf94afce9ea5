{{- if .Values.monitoring.rules.enabled }}
{{- range $kind := list "alerts" "recording" }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "streambus.name" $ }}-{{ $kind }}
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    {{- merge dict $.Values.monitoring.labels (include "streambus.labels" $ | fromYaml) | toYaml | nindent 4 }}
spec:
  {{- $.Files.Get (printf "files/rules/streambus-%s.yml" $kind) | required "files/rules is missing: package the chart in a clone" | nindent 2 }}
{{- end }}
{{- end }}
