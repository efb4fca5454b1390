apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: app-peers
  labels: { tenure/group: app }
spec:
  podSelector:
    matchLabels:
      tenure/group: app
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels:
              tenure/group: app
      ports:
        - { protocol: TCP, port: 7400 }
