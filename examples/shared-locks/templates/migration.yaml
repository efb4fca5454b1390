{{- define "shop.migration" }}
apiVersion: batch/v1
kind: Job
metadata:
  name: shop-migration
  labels:
    tenure/sidecar: "true" # optional if the command runs tenure-run
  annotations:
    helm.sh/hook: pre-install,pre-upgrade
spec:
  template:
    {{- include "shop.pod" (list . "migration") | nindent 4 }}
{{- end }}
{{- if .Values.migration.asHook }}
{{ include "tenure.addSidecar" (list . (include "shop.migration" .) "" "migration") }}
{{- end }}
