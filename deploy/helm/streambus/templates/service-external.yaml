{{- $name := include "streambus.name" . }}
{{- $external := .Values.external }}
{{- if $external.enabled }}
{{- range $index, $id := prepend (until (int .Values.replicas) | toStrings) "bootstrap" }}
{{- $isBroker := gt $index 0 }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-{{ $id }}-external
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    {{- include "streambus.labels" $ | nindent 4 }}
  {{- with $external.annotations }}
  annotations:
    {{- range $key, $value := . }}
    {{ quote $key }}: {{ toString $value | replace "{id}" $id | quote }}
    {{- end }}
  {{- end }}
spec:
  type: {{ $external.type }}
  {{- with $external.loadBalancerSourceRanges }}
  loadBalancerSourceRanges:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- if $isBroker }}
  # A broker leads some partitions while it still catches up on others.
  publishNotReadyAddresses: true
  {{- end }}
  selector:
    app: {{ $name | quote }}
    {{- if $isBroker }}
    statefulset.kubernetes.io/pod-name: {{ $name }}-{{ $id }}
    {{- end }}
  ports:
    - name: external
      port: {{ $.Values.ports.external }}
      targetPort: external
      {{- with $external.firstNodePort }}
      nodePort: {{ add . $index }}
      {{- end }}
{{- end }}
{{- end }}
