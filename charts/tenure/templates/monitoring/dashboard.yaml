{{- /* A ConfigMap for Grafana's dashboard sidecar. One dashboard covers all groups, which a variable selects. */ -}}
{{- include "tenure.accept" . -}}
{{- with .Values.monitoring.dashboard -}}
{{- if .enabled -}}
{{- $name := printf "%s-dashboard" (include "tenure.fullname" $) -}}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "tenure.monitoring.metadata" (dict "root" $ "name" $name "settings" .) | nindent 2 }}
data:
  tenure.json: |
    {{- $.Files.Get "files/dashboard.json" | trim | nindent 4 }}
{{- end }}
{{- end }}
