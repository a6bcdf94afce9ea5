{{- define "streambus.name" -}}
{{- .Values.fullnameOverride | default (ternary .Release.Name (printf "%s-streambus" .Release.Name) (contains "streambus" .Release.Name)) -}}
{{- end }}

{{/* The name of cluster-scoped objects. A namespace contains no dot, so two releases never share one. */}}
{{- define "streambus.globalName" -}}
{{ .Release.Namespace }}.{{ include "streambus.name" . }}
{{- end }}

{{/* `app` identifies the release in selectors. `app.kubernetes.io/name` becomes the Prometheus job. */}}
{{- define "streambus.labels" -}}
app: {{ include "streambus.name" . | quote }}
app.kubernetes.io/name: streambus
app.kubernetes.io/component: broker
app.kubernetes.io/part-of: streambus
{{- end }}

{{- define "streambus.image" -}}
{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}
{{- end }}

{{/* The security protocol of the Kafka listeners, and the name of the internal one. */}}
{{- define "streambus.protocol" -}}
{{ if .Values.sasl.enabled }}SASL_{{ end }}{{ ternary "SSL" "PLAINTEXT" .Values.tls.enabled }}
{{- end }}

{{- define "streambus.podAddress" -}}
$(POD_NAME).{{ include "streambus.name" . }}-headless.$(POD_NAMESPACE).svc:{{ .Values.ports.kafka }}
{{- end }}

{{- define "streambus.tlsSecret" -}}
{{ .Values.tls.secretName | default (printf "%s-tls" (include "streambus.name" .)) }}
{{- end }}

{{- define "streambus.clusterCaSecret" -}}
{{ .Values.tls.clusterCaSecretName | default (printf "%s-cluster-ca" (include "streambus.name" .)) }}
{{- end }}

{{/* The dotted names in a map of settings, separated by spaces. `--set config.a.b=1` creates nested maps. */}}
{{- define "streambus.settingNames" -}}
{{- $names := list }}
{{- range $key, $value := . }}
{{- if kindIs "map" $value }}
{{- range include "streambus.settingNames" $value | splitList " " }}{{ $names = append $names (printf "%s.%s" $key .) }}{{ end }}
{{- else }}{{ $names = append $names $key }}{{ end }}
{{- end }}
{{- join " " $names }}
{{- end }}

{{/* Not empty if the pods have the init container `discover`. */}}
{{- define "streambus.discovers" -}}
{{ if or .Values.rack.enabled .Values.external.enabled }}true{{ end }}
{{- end }}

{{/* Not empty if a hook decommissions brokers before a scale-down. With SASL, the hook needs a login. */}}
{{- define "streambus.decommissions" -}}
{{ if and (.Values.scaleDown).decommission (or (.Values.scaleDown).clientSecretName (not .Values.sasl.enabled)) }}true{{ end }}
{{- end }}

{{/* The part of the pod spec that the brokers and the hooks share. */}}
{{- define "streambus.podSettings" -}}
automountServiceAccountToken: false
# Service variables would start with STREAMBUS_ and be taken for settings.
enableServiceLinks: false
securityContext:
  {{- toYaml .Values.podSecurityContext | nindent 2 }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- range $key, $value := pick .Values "nodeSelector" "tolerations" "priorityClassName" }}
{{- if $value }}{{ dict $key $value | toYaml | nindent 0 }}{{ end }}
{{- end }}
{{- end }}

{{- define "streambus.containerSecurity" -}}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]
{{- end }}

{{/* The data of the ConfigMap; empty if none is needed. */}}
{{- define "streambus.files" -}}
{{- if or .Values.config (include "streambus.discovers" .) }}
streambus.yaml: {{ .Values.config | default dict | toJson | quote }}
{{- end }}
{{- if include "streambus.discovers" . }}
discover.mjs: {{ .Files.Get "files/discover.mjs" | quote }}
{{- end }}
{{- with .Values.apply }}
apply.yaml: {{ ternary . (toYaml .) (kindIs "string" .) | quote }}
{{- end }}
{{- if .Values.tls.enabled }}
client.properties: |
  {{- include "streambus.clientProperties" . | nindent 2 }}
{{- end }}
{{- end }}

{{/* The TLS settings of the CLI, one per line. */}}
{{- define "streambus.clientProperties" -}}
security.protocol={{ include "streambus.protocol" . }}
ssl.ca.location=/etc/streambus/tls/ca.crt
{{- if ne .Values.tls.clientAuth "none" }}
ssl.certificate.location=/etc/streambus/tls/tls.crt
ssl.key.location=/etc/streambus/tls/tls.key
{{- end }}
{{- end }}
