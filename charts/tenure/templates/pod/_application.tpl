{{/*
The application container, or the example worker if workload.image is empty. The worker runs on the sidecar image. A
singleton is a container in the short form.
*/}}
{{- define "tenure.application" -}}
{{- $workload := .Values.workload -}}
{{- $run := include "tenure.run" . | fromYaml -}}
{{- $app := pick $workload "image" "imagePullPolicy" "command" "args" "env" "envFrom" "volumeMounts" "resources" "securityContext" -}}
{{- $app = pick $workload "lifecycle" "startupProbe" "livenessProbe" "readinessProbe" | merge $app | deepCopy -}}
{{- $_ := set $app "ports" (include "tenure.applicationPorts" . | fromYamlArray) -}}

{{- if not $workload.image -}}
  {{- $app = dict "image" (include "tenure.image" .) "imagePullPolicy" .Values.image.pullPolicy | merge (omit $app "imagePullPolicy" "args") -}}
  {{- $_ = set $app "command" (list "node" "/opt/worker/worker.mjs") -}}
  {{- $_ = set $app "env" (prepend $workload.env (first $run.env)) -}}
  {{- $_ = set $app "volumeMounts" (prepend $workload.volumeMounts (dict "name" "worker" "mountPath" "/opt/worker" "readOnly" true)) -}}
{{- else if $workload.singleton -}}
  {{- $options := concat (include "tenure.runOptions" . | fromYamlArray) $workload.runOptions -}}
  {{- $_ = set $app "command" (concat (initial $run.command) $options (list "--") $workload.command) -}}
  {{- range list $app.startupProbe $app.livenessProbe | compact -}}
    {{- $_ = merge . (dict "terminationGracePeriodSeconds" (max 1 $.Values.stopping.applicationSeconds)) -}}
  {{- end -}}
  {{- if eq $workload.hooks "program" }}{{ $_ = set $app "lifecycle" (omit $app.lifecycle "postStart" "preStop") }}{{ end -}}
  {{- /* A hook is meant for the program in its own pod, so it must not follow a port name to the relay. */ -}}
  {{- range $name, $hook := $app.lifecycle -}}
    {{- if and $workload.relay (kindIs "map" $hook) -}}
      {{- $_ = set $app.lifecycle $name (include "tenure.resolvePorts" (list $workload.ports (print "workload.lifecycle." $name) $hook "workload.ports") | fromJson) -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
- name: app
  {{- include "tenure.presentFields" $app | nindent 2 }}
{{- end -}}

{{/* The fields of a dict that are not empty, as YAML. */}}
{{- define "tenure.presentFields" -}}
{{- range $key, $value := . }}{{ with $value }}{{ dict $key . | toYaml }}
{{ end }}{{ end -}}
{{- end -}}
