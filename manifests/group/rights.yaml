# The sidecar's RBAC permissions. They survive pruning, because the last pod needs them to release the group lease.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: app-peers
  labels: { tenure/group: app }
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    kustomize.toolkit.fluxcd.io/prune: disabled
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
  labels: { tenure/group: app }
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    kustomize.toolkit.fluxcd.io/prune: disabled
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: app-peers }
subjects: [] # from the TenureGroup
