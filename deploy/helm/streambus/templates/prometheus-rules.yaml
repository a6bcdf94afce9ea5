{{- if .Values.monitoring.rules.enabled }}
{{- $isStarter := eq (.Values.monitoring.rules.set | default "full") "starter" }}
{{- $folder := ternary "files/rules/starter" "files/rules" $isStarter }}
{{- range $kind := ternary (list "alerts") (list "alerts" "recording") $isStarter }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "streambus.name" $ }}-{{ $kind }}
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    {{- merge dict $.Values.monitoring.labels (include "streambus.labels" $ | fromYaml) | toYaml | nindent 4 }}
spec:
  {{- $.Files.Get (printf "%s/streambus-%s.yml" $folder $kind) | required "files/rules is missing: package the chart in a clone" | nindent 2 }}
{{- end }}
{{- end }}
