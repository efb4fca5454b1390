{{- include "tenure.accept" . -}}
{{- with .Values.monitoring.serviceMonitor -}}
{{- if .enabled -}}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  {{- include "tenure.monitoring.metadata" (dict "root" $ "name" (include "tenure.fullname" $) "settings" .) | nindent 2 }}
spec:
  namespaceSelector:
    matchNames: [{{ include "tenure.namespace" $ | quote }}]
  # The headless Service of the peers, which also publishes pods that are not ready.
  selector:
    matchLabels:
      {{- include "tenure.selectorLabels" $ | nindent 6 }}
  endpoints:
    {{- include "tenure.monitoring.endpoint" (dict "settings" .) | nindent 4 }}
{{- end }}
{{- end }}
