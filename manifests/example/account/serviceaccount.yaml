apiVersion: v1
kind: ServiceAccount
metadata:
  name: worker
  # The last pod needs its account to release the group lease.
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    kustomize.toolkit.fluxcd.io/prune: disabled
