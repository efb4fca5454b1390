{{- include "tenure.accept" . -}}
{{- if and (include "tenure.runsWorkload" .) (not .Values.workload.image) -}}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "tenure.metadata" (list . (printf "%s-worker" (include "tenure.fullname" .))) | nindent 2 }}
  annotations:
    kustomize.toolkit.fluxcd.io/substitute: disabled # Flux cannot parse the template strings
data:
  worker.mjs: |
    {{- .Files.Get "scripts/worker.mjs" | nindent 4 }}
{{- end }}
