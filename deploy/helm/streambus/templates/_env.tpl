{{/* The environment variables of the pod's containers. A variable must follow those that it references. */}}

{{- define "streambus.fieldEnv" -}}
- name: {{ first . }}
  valueFrom:
    fieldRef:
      fieldPath: {{ last . }}
{{- end }}

{{- define "streambus.podEnv" -}}
{{ include "streambus.fieldEnv" (list "POD_NAME" "metadata.name") }}
{{ include "streambus.fieldEnv" (list "POD_NAMESPACE" "metadata.namespace") }}
{{- end }}

{{- define "streambus.brokerEnv" -}}
{{- $name := include "streambus.name" . }}
{{- $protocol := include "streambus.protocol" . }}
{{- $ports := .Values.ports }}
{{- include "streambus.podEnv" . }}
{{ include "streambus.fieldEnv" (list "STREAMBUS_NODE_ID" "metadata.labels['apps.kubernetes.io/pod-index']") }}
{{- if .Values.external.enabled }}
- name: STREAMBUS_LISTENERS
  value: {{ $protocol }}://:{{ $ports.kafka }},EXTERNAL://:{{ $ports.external }}
- name: STREAMBUS_LISTENER_SECURITY_PROTOCOL_MAP
  value: {{ $protocol }}:{{ $protocol }},EXTERNAL:{{ $protocol }}
{{- else }}
- name: STREAMBUS_LISTENERS
  value: {{ $protocol }}://:{{ $ports.kafka }}
# Advertises the pod's own name, because clients must reach a specific broker.
- name: STREAMBUS_ADVERTISED_LISTENERS
  value: {{ $protocol }}://{{ include "streambus.podAddress" . }}
{{- end }}
- name: STREAMBUS_ADMIN_LISTENER
  value: ':{{ $ports.metrics }}'
{{- /* Only ports other than the image's defaults, so that a broker with its own security settings can keep them closed. */}}
{{- if ne (int $ports.schemas) 8081 }}
- name: STREAMBUS_SCHEMA_REGISTRY_LISTENER
  value: ':{{ $ports.schemas }}'
{{- end }}
{{- if ne (int64 $ports.brokers) (add1 $ports.kafka) }}
- name: STREAMBUS_CLUSTER_LISTENER
  value: ':{{ $ports.brokers }}'
{{- end }}
# A subdirectory, because the root of an ext4 volume has a root-owned lost+found.
- name: STREAMBUS_LOG_DIRS
  value: /data/log
{{- if not (hasKey .Values.config "environment") }}
- name: STREAMBUS_ENVIRONMENT
  value: production
{{- end }}
# For the CLI under `kubectl exec`.
- name: STREAMBUS_BOOTSTRAP
  value: {{ include "streambus.podAddress" . }}
{{- if .Values.tls.enabled }}
- name: STREAMBUS_COMMAND_CONFIG
  value: /etc/streambus/config/client.properties
{{- end }}
{{- if include "streambus.discovers" . }}
- name: STREAMBUS_CONFIG
  value: /etc/streambus/discovered/streambus.yaml
{{- else if .Values.config }}
- name: STREAMBUS_CONFIG
  value: /etc/streambus/config/streambus.yaml
{{- end }}
{{- if .Values.apply }}
- name: STREAMBUS_APPLY
  value: /etc/streambus/config/apply.yaml
{{- end }}
{{- if .Values.tls.enabled }}
- name: STREAMBUS_SSL_KEYSTORE_CERTIFICATE_CHAIN
  value: /etc/streambus/tls/tls.crt
- name: STREAMBUS_SSL_KEYSTORE_KEY
  value: /etc/streambus/tls/tls.key
- name: STREAMBUS_CLUSTER_SSL_CA_LOCATION
  value: /etc/streambus/cluster-ca/tls.crt
- name: STREAMBUS_CLUSTER_SSL_CA_KEY_LOCATION
  value: /etc/streambus/cluster-ca/tls.key
{{- if ne .Values.tls.clientAuth "none" }}
- name: STREAMBUS_SSL_TRUSTSTORE_CERTIFICATES
  value: /etc/streambus/tls/ca.crt
{{- /* A SASL_SSL listener ignores the setting without its prefix. */}}
{{- range ternary (list $protocol "EXTERNAL") (list $protocol) .Values.external.enabled }}
- name: STREAMBUS_LISTENER_NAME_{{ . }}_SSL_CLIENT_AUTH
  value: {{ $.Values.tls.clientAuth }}
{{- end }}
{{- end }}
{{- end }}
{{- if gt (int .Values.replicas) 1 }}
{{- /* At most three seeds, so that adding brokers does not restart the existing ones. */}}
{{- $seeds := list }}
{{- range until (int (min .Values.replicas 3)) }}
{{- $seeds = append $seeds (printf "%s-%d.%s-headless:%d" $name . $name (int $ports.brokers)) }}
{{- end }}
- name: STREAMBUS_CLUSTER_JOIN
  value: {{ join "," $seeds }}
- name: STREAMBUS_CLUSTER_ADVERTISED_LISTENER
  value: $(POD_NAME).{{ $name }}-headless:{{ $ports.brokers }}
{{- end }}
{{- end }}

{{- define "streambus.discoverEnv" -}}
{{ include "streambus.podEnv" . }}
{{ include "streambus.fieldEnv" (list "BROKER_ID" "metadata.labels['apps.kubernetes.io/pod-index']") }}
{{ include "streambus.fieldEnv" (list "NODE_NAME" "spec.nodeName") }}
- name: TOKEN_FILE
  value: /etc/streambus/api/token
- name: NODE_EXTRA_CA_CERTS
  value: /etc/streambus/api/ca.crt
{{- if .Values.rack.enabled }}
- name: RACK_LABEL
  value: {{ .Values.rack.nodeLabel | quote }}
{{- end }}
{{- with .Values.external }}
{{- if .enabled }}
- name: INTERNAL_LISTENER
  value: {{ include "streambus.protocol" $ }}://{{ include "streambus.podAddress" $ }}
- name: EXTERNAL_TYPE
  value: {{ .type }}
{{- with .host }}
- name: EXTERNAL_HOST
  value: {{ quote . }}
{{- end }}
{{- if or .advertisedPort (ne .type "NodePort") }}
- name: EXTERNAL_PORT
  value: '{{ .advertisedPort | default $.Values.ports.external }}'
{{- end }}
{{- end }}
{{- end }}
{{- end }}
