# The sidecar's RBAC permissions.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: app-peers
rules:
  # The group lease. RBAC cannot restrict `create` to a resource name.
  - { apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: [app-peers], verbs: [get, patch] }
  - { apiGroups: [coordination.k8s.io], resources: [leases], verbs: [create] }
  # Events that announce a new leader.
  - { apiGroups: [""], resources: [events], verbs: [create] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: app-peers
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: app-peers }
subjects: [] # from the TenureGroup
