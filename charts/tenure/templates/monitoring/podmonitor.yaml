{{- include "tenure.accept" . -}}
{{- include "tenure.monitoring.validate" . -}}
{{- with .Values.monitoring.podMonitor -}}
{{- if .enabled -}}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  {{- include "tenure.monitoring.metadata" (dict "root" $ "name" (include "tenure.fullname" $) "settings" .) | nindent 2 }}
spec:
  namespaceSelector:
    matchNames: [{{ include "tenure.namespace" $ | quote }}]
  selector:
    matchLabels:
      {{- include "tenure.selectorLabels" $ | nindent 6 }}
  podMetricsEndpoints:
    {{- include "tenure.monitoring.endpoint" (dict "settings" .) | nindent 4 }}
{{- end }}
{{- end }}
