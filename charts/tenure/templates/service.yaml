{{- include "tenure.validate" . -}}
{{- if .Values.service.create -}}
{{- include "tenure.headlessService" . }}
{{- end }}
{{- if include "tenure.leaderServicePorts" . }}
---
{{ include "tenure.leaderService" . }}
{{- end }}
{{- if include "tenure.relayRoutes" . }}
---
{{ include "tenure.relayService" . }}
{{- end }}
