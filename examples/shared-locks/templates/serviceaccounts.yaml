{{- range list "web" "worker" "report" }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: shop-{{ . }}
  annotations:
    # During an uninstall or pruning, the last pod needs its account to release the group lease.
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    kustomize.toolkit.fluxcd.io/prune: disabled
{{- end }}
