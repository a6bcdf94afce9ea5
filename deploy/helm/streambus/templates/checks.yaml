{{- /* Rejects values that would be ignored, or would break the cluster. Renders no object. */}}
{{- $name := include "streambus.name" . }}
{{- $replicas := int .Values.replicas }}

{{- if or (gt (len $name) 44) (not (regexMatch "^[a-z]([a-z0-9-]*[a-z0-9])?$" $name)) }}
{{- fail (printf "the name %s must be a DNS label of at most 44 characters that starts with a letter: set fullnameOverride" $name) }}
{{- end }}

{{- /* A variable overrides the configuration file. */}}
{{- $managed := list "STREAMBUS_BROKER_ID" "STREAMBUS_LOG_DIR" "STREAMBUS_ADVERTISED_LISTENERS" }}
{{- if .Values.rack.enabled }}{{ $managed = append $managed "STREAMBUS_BROKER_RACK" }}{{ end }}
{{- range include "streambus.brokerEnv" . | fromYamlArray }}{{ $managed = append $managed .name }}{{ end }}
{{- range include "streambus.settingNames" .Values.config | splitList " " }}
{{- if has (printf "STREAMBUS_%s" (. | replace "." "_" | upper)) $managed }}
{{- fail (printf "config has %s, which the chart sets from its other values" .) }}
{{- end }}
{{- end }}

{{- if and (or .Values.sasl.enabled (ne .Values.tls.clientAuth "none")) (not .Values.tls.enabled) }}
{{- fail "sasl.enabled and tls.clientAuth need tls.enabled, which also protects the inter-broker port" }}
{{- end }}

{{- range $key, $value := pick .Values.tls "issuerRef" "secretName" "clusterCaSecretName" }}
{{- if and $value (not $.Values.tls.enabled) }}
{{- fail (printf "tls.%s has no effect without tls.enabled" $key) }}
{{- end }}
{{- end }}

{{- $owners := dict }}
{{- range $key, $port := ternary .Values.ports (omit .Values.ports "external") .Values.external.enabled }}
{{- with get $owners (toString $port) }}{{ fail (printf "ports.%s and ports.%s must differ" . $key) }}{{ end }}
{{- $_ := set $owners (toString $port) $key }}
{{- end }}

{{- with .Values.external }}
{{- if .enabled }}
{{- if and (not .host) (or (eq .type "ClusterIP") (and $.Values.tls.enabled $.Values.tls.issuerRef)) }}
{{- fail "external.host is required with external.type=ClusterIP, and for the certificate of tls.issuerRef" }}
{{- end }}
{{- if and (gt $replicas 1) .host (not (contains "{id}" .host)) (or .advertisedPort (ne .type "NodePort")) }}
{{- fail "external.host must contain {id}, or all brokers advertise the same address" }}
{{- end }}
{{- if and .firstNodePort (ne .type "NodePort") }}
{{- fail "external.firstNodePort needs external.type=NodePort" }}
{{- end }}
{{- end }}
{{- end }}

{{- if and (.Values.scaleDown).clientSecretName (not (.Values.scaleDown).decommission) }}
{{- fail "scaleDown.clientSecretName has no effect without scaleDown.decommission" }}
{{- end }}

{{- if not (include "streambus.decommissions" .) }}
{{- $value := ternary "clientSecretName" "decommission" (not (empty (.Values.scaleDown).decommission)) }}
{{- /* A decommissioned broker has exited, so a ready pod is still a member. */}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- range $id := untilStep $replicas (int (max $replicas .spec.replicas)) 1 }}
{{- range lookup "v1" "Pod" $.Release.Namespace (printf "%s-%d" $name $id) | dig "status" "conditions" list }}
{{- if and (eq .type "Ready") (eq .status "True") }}
{{- fail (printf "replicas=%d would remove broker %d, which is still in the cluster: run `streambus cluster leave %d` first, or set scaleDown.%s" $replicas $id $id $value) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
