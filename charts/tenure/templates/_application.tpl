{{/*
The application container, or the example worker if workload.image is empty. The worker runs on the sidecar image.
*/}}
{{- define "tenure.application" -}}
{{- $workload := .Values.workload -}}
{{- $run := include "tenure.run" . | fromYaml -}}
- name: app
  {{- if $workload.image }}
  image: {{ $workload.image | quote }}
  imagePullPolicy: {{ $workload.imagePullPolicy }}
  {{- with $workload.command }}
  command:
    {{- if $workload.singleton }}
    {{- toYaml $run.command | nindent 4 }}
    {{- end }}
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- with $workload.args }}
  args:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- else }}
  image: {{ include "tenure.image" . | quote }}
  imagePullPolicy: {{ .Values.image.pullPolicy }}
  command: [node, /opt/worker/worker.mjs]
  {{- end }}
  {{- $needsSidecarUrl := or $workload.singleton (not $workload.image) }}
  {{- if or $workload.env $needsSidecarUrl }}
  env:
    {{- if $needsSidecarUrl }}
    {{- toYaml $run.env | nindent 4 }}
    {{- end }}
    {{- with $workload.env }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  {{- end }}
  {{- with $workload.envFrom }}
  envFrom:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- with $workload.ports }}
  ports:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- range $key := list "lifecycle" "startupProbe" "livenessProbe" "readinessProbe" "resources" }}
  {{- with get $workload $key }}
  {{ $key }}:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- end }}
  securityContext:
    {{- toYaml $workload.securityContext | nindent 4 }}
  {{- if or $workload.volumeMounts $needsSidecarUrl }}
  volumeMounts:
    {{- if $workload.singleton }}
    {{- toYaml $run.volumeMounts | nindent 4 }}
    {{- end }}
    {{- if not $workload.image }}
    - { name: worker, mountPath: /opt/worker, readOnly: true }
    {{- end }}
    {{- with $workload.volumeMounts }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  {{- end }}
{{- end -}}
