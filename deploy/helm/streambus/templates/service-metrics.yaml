# The ServiceMonitor's target. If another Service with this `app` had a port `metrics`, brokers would be scraped twice.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "streambus.name" . }}-metrics
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "streambus.labels" . | nindent 4 }}
spec:
  selector:
    app: {{ include "streambus.name" . | quote }}
  ports:
    - name: metrics
      port: {{ .Values.ports.metrics }}
      targetPort: metrics
