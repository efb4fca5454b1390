{{- range $name := list "web" "worker" }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: shop-{{ $name }}
spec:
  replicas: {{ (get $.Values $name).replicas }}
  minReadySeconds: {{ $.Values.minReadySeconds }}
  strategy:
    rollingUpdate: {{ toJson $.Values.rollingUpdate }}
  selector:
    matchLabels: { app: shop-{{ $name }} }
  template:
    {{- include "shop.pod" (list $ $name) | nindent 4 }}
{{- end }}
