# The bootstrap address, streambus:9092, and the schema registry, http://streambus:8081.
apiVersion: v1
kind: Service
metadata:
  name: streambus
  labels:
    app: streambus
spec:
  selector:
    app: streambus
  ports:
    - name: kafka
      port: 9092
      targetPort: kafka
    - name: schemas
      port: 8081
      targetPort: schemas
