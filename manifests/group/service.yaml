apiVersion: v1
kind: Service
metadata:
  name: app-peers
  labels: { tenure/group: app }
spec:
  type: ClusterIP
  clusterIP: None
  publishNotReadyAddresses: true # members must find each other before they can be ready
  selector:
    tenure/group: app
  ports:
    - { name: peer, port: 7400, targetPort: 7400, protocol: TCP }
    - { name: ops, port: 9464, targetPort: 9464, protocol: TCP }
