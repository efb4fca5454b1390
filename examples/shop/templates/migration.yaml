{{- if .Values.migration.asHook -}}
apiVersion: batch/v1
kind: Job
metadata:
  name: shop-migration
  annotations:
    helm.sh/hook: pre-install,pre-upgrade
spec:
  template:
    {{- include "shop.pod" (list . "migration") | nindent 4 }}
{{- end }}
