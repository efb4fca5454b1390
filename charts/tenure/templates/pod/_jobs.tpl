{{/*
Templates shared by the pods that run to completion: those of the certificate Job, the CronJob and `helm test`.
*/}}

{{- define "tenure.jobLabels" -}}
{{- merge dict .Values.jobs.podLabels (include "tenure.lastingLabels" . | fromYaml) | toYaml -}}
{{- end -}}

{{/* The metadata of a Job's pod template. */}}
{{- define "tenure.jobMetadata" -}}
labels:
  {{- include "tenure.jobLabels" . | nindent 2 }}
{{- with .Values.jobs.podAnnotations }}
annotations:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end -}}

{{/* Scheduling constraints and image pull secrets. */}}
{{- define "tenure.jobPlace" -}}
enableServiceLinks: false
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- $selector := .Values.jobs.nodeSelector }}
{{- $affinity := .Values.jobs.affinity }}
{{- /* The workload's choice of nodes applies as a whole or not at all, because a mixture could match no node. */}}
{{- if not (or $selector $affinity.nodeAffinity) }}
{{- $selector = .Values.workload.nodeSelector }}
{{- with .Values.workload.affinity.nodeAffinity }}{{ $affinity = set (deepCopy $affinity) "nodeAffinity" . }}{{ end }}
{{- end }}
{{- with $selector }}
nodeSelector:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- with $affinity }}
affinity:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- with concat .Values.jobs.tolerations .Values.workload.tolerations | uniq }}
tolerations:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.jobs.priorityClassName }}
priorityClassName: {{ . | quote }}
{{- end }}
{{- end -}}
