# Gives each broker the DNS name that it advertises.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "streambus.name" . }}-headless
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "streambus.labels" . | nindent 4 }}
spec:
  clusterIP: None
  # Brokers must resolve each other before they are ready.
  publishNotReadyAddresses: true
  selector:
    app: {{ include "streambus.name" . | quote }}
  ports:
    - name: kafka
      port: {{ .Values.ports.kafka }}
      targetPort: kafka
