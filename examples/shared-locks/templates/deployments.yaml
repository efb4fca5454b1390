{{/* Takes a list: the root context and the workload's name. */}}
{{- define "shop.deployment" }}
{{- $values := (first .).Values }}
{{- $name := last . }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: shop-{{ $name }}
spec:
  replicas: {{ (get $values $name).replicas }}
  minReadySeconds: {{ $values.minReadySeconds }}
  strategy:
    rollingUpdate: {{ toJson $values.rollingUpdate }}
  selector:
    matchLabels: { app: shop-{{ $name }} }
  template:
    {{- include "shop.pod" . | nindent 4 }}
{{- end }}
{{- $accounts := include (print .Template.BasePath "/serviceaccounts.yaml") . }}
{{- range $name := list "web" "worker" }}
{{ include "tenure.addSidecar" (list $ (include "shop.deployment" (list $ $name)) $accounts $name) }}
{{- end }}
