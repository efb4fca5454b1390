{{- include "tenure.accept" . -}}
{{- if .Values.networkPolicy.egress.enabled -}}
{{- $name := include "tenure.fullname" . -}}
{{- /* The terminating pods need this policy to release the group lease. */ -}}
{{ include "tenure.memberEgress" (list . (include "tenure.keptMetadata" (list . (printf "%s-egress" $name)))) }}
{{- if eq .Values.tls.mode "chart" }}
---
{{ include "tenure.certificateEgress" (list . (include "tenure.metadata" (list . (printf "%s-certs" $name)))) }}
{{- end }}
{{- end }}
