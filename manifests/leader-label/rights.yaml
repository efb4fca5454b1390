# RBAC cannot restrict this permission to the caller's own pod; see SECURITY.md.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: app-leader-label
  labels: { tenure/group: app }
rules:
  - { apiGroups: [""], resources: [pods/status], verbs: [patch] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: app-leader-label
  labels: { tenure/group: app }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: app-leader-label }
subjects: [] # from the TenureGroup
