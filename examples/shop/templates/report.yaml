apiVersion: batch/v1
kind: CronJob
metadata:
  name: shop-report
spec:
  schedule: {{ .Values.report.schedule | quote }}
  jobTemplate:
    spec:
      template:
        {{- include "shop.pod" (list . "report") | nindent 8 }}
