apiVersion: tenure/v1
kind: TenureGroup
metadata:
  name: app
subjects:
  - { kind: ServiceAccount, name: app }
