# The bootstrap address and the schema registry.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "streambus.name" . | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "streambus.labels" . | nindent 4 }}
spec:
  selector:
    app: {{ include "streambus.name" . | quote }}
  ports:
    - name: kafka
      port: {{ .Values.ports.kafka }}
      targetPort: kafka
    - name: schemas
      port: {{ .Values.ports.schemas }}
      targetPort: schemas
