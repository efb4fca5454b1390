apiVersion: tenure/v1
kind: TenureGroup
metadata:
  name: app
subjects:
  - { kind: ServiceAccount, name: app }
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: app
