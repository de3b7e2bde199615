apiVersion: v1
kind: Service
metadata:
  name: bellwether
spec:
  clusterIP: None
  # Brokers must resolve each other's DNS names to form a quorum before they can become ready.
  publishNotReadyAddresses: true
  selector: { app: bellwether }
  ports:
    - { name: clients, port: 7001 }
    - { name: peers, port: 7101 }
    - { name: http, port: 9701 }
