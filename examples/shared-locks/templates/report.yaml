{{- define "shop.report" }}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: shop-report
  labels:
    tenure/sidecar: "true" # optional if the command runs tenure-run
spec:
  schedule: {{ .Values.report.schedule | quote }}
  jobTemplate:
    spec:
      template:
        {{- include "shop.pod" (list . "report") | nindent 8 }}
{{- end }}
{{- $accounts := include (print .Template.BasePath "/serviceaccounts.yaml") . }}
{{ include "tenure.addSidecar" (list . (include "shop.report" .) $accounts "report") }}
