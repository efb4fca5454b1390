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
    {{- $options := include "tenure.runOptions" $ | fromYamlArray }}
    {{- concat (initial $run.command) $options $workload.runOptions (list "--") | toYaml | nindent 4 }}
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
    {{- $workload.singleton | ternary $run.env (list (first $run.env)) | toYaml | nindent 4 }}
    {{- end }}
    {{- if and $workload.singleton (not (contains `"name":"TENURE_WORKLOAD"` (toJson $workload.env))) }}
    - { name: TENURE_WORKLOAD, value: {{ include "tenure.fullname" . | quote }} }
    {{- end }}
    {{- if and $workload.relay (not (contains `"name":"TENURE_GRACE_PERIOD"` (toJson $workload.env))) }}
    - { name: TENURE_GRACE_PERIOD, value: {{ include "tenure.terminationGracePeriodSeconds" . }}s }
    {{- end }}
    {{- with $workload.env }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  {{- end }}
  {{- with $workload.envFrom }}
  envFrom:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- with include "tenure.applicationPorts" . }}
  ports:
    {{- . | nindent 4 }}
  {{- end }}
  {{- $fields := pick $workload "lifecycle" "startupProbe" "livenessProbe" "readinessProbe" "resources" | deepCopy }}
  {{- if $workload.singleton }}
  {{- $fields = pick $fields "lifecycle" "resources" }}
  {{- if eq $workload.hooks "program" }}
  {{- $_ := set $fields "lifecycle" (omit ($fields.lifecycle | default dict) "postStart" "preStop") }}
  {{- end }}
  {{- end }}
  {{- if $workload.relay }}
  {{- $_ := set $fields "startupProbe" (include "tenure.relayProbe" .Values.sidecar.ports.relay | fromYaml) }}
  {{- /* A hook is meant for the program in its own pod, so it must not follow a port name to the relay. */}}
  {{- range $name, $hook := $fields.lifecycle }}
  {{- if kindIs "map" $hook }}
  {{- $_ := set $fields.lifecycle $name (include "tenure.resolvePorts" (list $workload.ports (print "workload.lifecycle." $name) $hook "workload.ports") | fromJson) }}
  {{- end }}
  {{- end }}
  {{- end }}
  {{- range $key := list "lifecycle" "startupProbe" "livenessProbe" "readinessProbe" "resources" }}
  {{- with get $fields $key }}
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
