{{- if and .Values.tls.enabled .Values.tls.issuerRef }}
{{- $name := include "streambus.name" . }}
{{- $namespace := .Release.Namespace -}}
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ include "streambus.name" . | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "streambus.labels" . | nindent 4 }}
spec:
  secretName: {{ include "streambus.tlsSecret" . | quote }}
  issuerRef:
    {{- toYaml .Values.tls.issuerRef | nindent 4 }}
  commonName: {{ $name | quote }}
  # The CLI in the pod presents this certificate when tls.clientAuth is set.
  usages: [digital signature, key encipherment, server auth, client auth]
  {{- $hosts := list $name (printf "%s.%s" $name $namespace) (printf "%s.%s.svc" $name $namespace) (printf "%s.%s.svc.cluster.local" $name $namespace) }}
  {{- $hosts = append $hosts (printf "*.%s-headless.%s.svc" $name $namespace) }}
  {{- $isAddress := and .Values.external.enabled (regexMatch "^[0-9.]+$|:" (replace "{id}" "" .Values.external.host)) }}
  {{- $external := list }}
  {{- if .Values.external.enabled }}
  {{- range concat (ternary list (list "bootstrap") $isAddress) (until (int .Values.replicas) | toStrings) }}
  {{- $external = append $external (replace "{id}" . $.Values.external.host) | uniq }}
  {{- end }}
  {{- end }}
  dnsNames:
    {{- ternary $hosts (concat $hosts $external | uniq) $isAddress | toYaml | nindent 4 }}
  {{- if $isAddress }}
  ipAddresses:
    {{- toYaml $external | nindent 4 }}
  {{- end }}
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: {{ include "streambus.name" . }}-cluster-ca
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "streambus.labels" . | nindent 4 }}
spec:
  selfSigned: {}
---
# Each broker issues its own inter-broker certificate from this CA. A new key would split the cluster.
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ include "streambus.name" . }}-cluster-ca
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "streambus.labels" . | nindent 4 }}
spec:
  secretName: {{ include "streambus.clusterCaSecret" . | quote }}
  issuerRef:
    kind: Issuer
    name: {{ $name }}-cluster-ca
  isCA: true
  commonName: {{ $name }} cluster CA
  duration: 87600h
  privateKey:
    algorithm: ECDSA
    rotationPolicy: Never
{{- end }}
