{{- /* A ConfigMap for Grafana's dashboard sidecar. One dashboard covers all groups, which a variable selects. */ -}}
{{- include "tenure.accept" . -}}
{{- with .Values.monitoring.dashboard -}}
{{- if .enabled -}}
{{- $name := printf "%s-dashboard" (include "tenure.fullname" $) -}}
{{- /* Flux would take Grafana's variables for its own. */ -}}
{{- $annotations := merge dict .annotations (dict "kustomize.toolkit.fluxcd.io/substitute" "disabled") -}}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "tenure.monitoring.metadata" (dict "root" $ "name" $name "settings" (merge (dict "annotations" $annotations) .)) | nindent 2 }}
data:
  tenure.json: |
    {{- $.Files.Get "files/dashboard.json" | trim | nindent 4 }}
{{- end }}
{{- end }}
