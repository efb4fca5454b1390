{{- range list "web" "worker" "report" }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: shop-{{ . }}
{{- end }}
