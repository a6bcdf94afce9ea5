{{- /* What the init container reads: its node, and its broker's Service. */}}
{{- $name := include "streambus.name" . }}
{{- $external := .Values.external }}
{{- $roles := dict }}
{{- if or .Values.rack.enabled (and $external.enabled (eq $external.type "NodePort") (not $external.host)) }}
{{- $_ := set $roles "ClusterRole" "nodes" }}
{{- end }}
{{- if $external.enabled }}{{ $_ := set $roles "Role" "services" }}{{ end }}
{{- range $kind, $resource := $roles }}
{{- $metadata := dict "name" (include "streambus.globalName" $) "labels" (include "streambus.labels" $ | fromYaml) }}
{{- if eq $kind "Role" }}{{ $_ := mergeOverwrite $metadata (dict "name" $name "namespace" $.Release.Namespace) }}{{ end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $kind }}
metadata:
  {{- toYaml $metadata | nindent 2 }}
rules:
  - apiGroups: ['']
    resources: [{{ $resource }}]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $kind }}Binding
metadata:
  {{- toYaml $metadata | nindent 2 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: {{ $kind }}
  name: {{ $metadata.name | quote }}
subjects:
  - kind: ServiceAccount
    name: {{ $name | quote }}
    namespace: {{ $.Release.Namespace | quote }}
{{- end }}
