{{/*
Templates shared by the monitoring objects. The rules and the dashboard require the labels namespace, pod and group on
every series, regardless of which monitor scraped it.
*/}}

{{/* Object metadata. Takes a dict: root, name and settings (namespace, labels, annotations). */}}
{{- define "tenure.monitoring.metadata" -}}
{{ dict "name" .name "namespace" (.settings.namespace | default (include "tenure.namespace" .root)) | toYaml }}
labels:
  {{- mergeOverwrite (include "tenure.labels" .root | fromYaml) .settings.labels | toYaml | nindent 2 }}
{{- with .settings.annotations }}
annotations:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end -}}

{{/* One scraped endpoint. Takes a dict: settings (interval, scrapeTimeout, relabelings, metricRelabelings). */}}
{{- define "tenure.monitoring.endpoint" -}}
- port: ops
  path: /metrics
  {{- with .settings.interval }}
  interval: {{ . }}
  {{- end }}
  {{- with .settings.scrapeTimeout }}
  scrapeTimeout: {{ . }}
  {{- end }}
  relabelings:
    # Copy the pod label tenure/group to the series label `group`.
    - sourceLabels: [__meta_kubernetes_pod_label_tenure_group]
      targetLabel: group
    - sourceLabels: [__meta_kubernetes_pod_node_name]
      targetLabel: node
    {{- with .settings.relabelings }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  {{- with .settings.metricRelabelings }}
  metricRelabelings:
    {{- toYaml . | nindent 4 }}
  {{- end }}
{{- end -}}

{{- define "tenure.monitoring.validate" -}}
{{- if and .Values.monitoring.podMonitor.enabled .Values.monitoring.serviceMonitor.enabled -}}
{{- fail "monitoring.podMonitor.enabled and monitoring.serviceMonitor.enabled are both true, so every pod would be scraped twice: enable only one of them" -}}
{{- end -}}
{{- if and .Values.monitoring.serviceMonitor.enabled (not .Values.service.create) -}}
{{- fail "monitoring.serviceMonitor.enabled is true and service.create is false, so there is no Service to scrape: use monitoring.podMonitor instead" -}}
{{- end -}}
{{- end -}}
