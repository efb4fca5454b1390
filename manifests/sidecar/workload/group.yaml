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
  # The last pod needs its account to release the group lease.
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    kustomize.toolkit.fluxcd.io/prune: disabled
