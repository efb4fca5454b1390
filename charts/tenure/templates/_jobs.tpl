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
{{- with .Values.workload.nodeSelector }}
nodeSelector:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.workload.affinity.nodeAffinity }}
affinity:
  nodeAffinity:
    {{- toYaml . | nindent 4 }}
{{- end }}
{{- with .Values.workload.tolerations }}
tolerations:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end -}}
