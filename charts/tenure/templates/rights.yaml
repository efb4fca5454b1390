{{- include "tenure.accept" . -}}
{{- include "tenure.rights" . }}
