{{- range list "web" "worker" "report" }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: shop-{{ . }}
  annotations:
    # During an uninstall, the last pod needs its account to release the group lease.
    helm.sh/resource-policy: keep
{{- end }}
