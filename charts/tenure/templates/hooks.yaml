{{- include "tenure.validate" . -}}
{{- $accounts := include "tenure.hookAccounts" . | splitList " " | compact -}}
{{- if $accounts -}}
{{- /* These objects outlive the hooks, because a pod that Helm no longer waits for must still release the group lease. */ -}}
{{- $name := printf "%s-hook" (include "tenure.fullname" .) -}}
{{ include "tenure.hookRights" (dict "root" . "name" $name "rules" (include "tenure.rules" .) "policy" "before-hook-creation" "accounts" $accounts) }}
{{- if .Values.networkPolicy.egress.enabled }}
---
{{ include "tenure.memberEgress" (list . (include "tenure.hookMetadata" (list . $name -1002 "before-hook-creation"))) }}
{{- end }}
{{- if eq .Values.tls.mode "chart" }}
---
{{ include "tenure.hookCertificate" . }}
{{- end }}
{{- end }}
