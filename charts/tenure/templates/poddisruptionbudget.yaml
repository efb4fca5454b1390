{{- include "tenure.accept" . -}}
{{- if .Values.podDisruptionBudget.enabled -}}
{{- include "tenure.podDisruptionBudget" . }}
{{- end }}
