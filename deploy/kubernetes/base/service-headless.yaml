# Gives each broker the DNS name that it advertises, such as streambus-0.streambus-headless.
apiVersion: v1
kind: Service
metadata:
  name: streambus-headless
  labels:
    app: streambus
spec:
  clusterIP: None
  # Brokers must resolve each other before they are ready.
  publishNotReadyAddresses: true
  selector:
    app: streambus
  ports:
    - name: kafka
      port: 9092
      targetPort: kafka
