{{/* Omits the field for an autoscaler. With `replicas: null`, each upgrade would reset the Deployment to one pod. */}}
{{- define "shop.replicas" -}}
{{- if not (has (toJson .) (list "null" `""`)) }}replicas: {{ . }}{{ end -}}
{{- end }}
