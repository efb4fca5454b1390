{{- include "tenure.accept" . -}}
{{- if .Values.networkPolicy.enabled -}}
{{- include "tenure.networkPolicy" . }}
{{- end }}
