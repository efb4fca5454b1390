{{/*
Runs an unmodified program as a singleton. An init container copies tenure-run into a shared volume, and tenure-run
starts the program on the leader.
*/}}

{{/* Fields for the application container. `command` is prepended to the program's command. */}}
{{- define "tenure.run" -}}
command: [/opt/tenure/tenure-run, --]
env:
  - { name: TENURE_URL, value: "http://127.0.0.1:{{ .Values.sidecar.ports.lock }}" }
  - name: TENURE_POD_IP
    valueFrom: { fieldRef: { fieldPath: status.podIP } }
volumeMounts:
  - { name: tenure-run, mountPath: /opt/tenure, readOnly: true }
{{- end -}}

{{/* The options of tenure-run for the chart's own workload, as a YAML list. tenure.supplyRun adds the probes. */}}
{{- define "tenure.runOptions" -}}
{{- with .Values.workload.stopSignal }}
- {{ printf "--stop-signal=%v" . | toJson }}
{{- end -}}
{{- range $name, $option := dict "postStart" "post-start" "preStop" "pre-stop" -}}
{{- with and (eq $.Values.workload.hooks "program") (get ($.Values.workload.lifecycle | default dict) $name) -}}
{{- $hook := include "tenure.resolvePorts" (list $.Values.workload.ports (print "workload.lifecycle." $name) . "workload.ports") | fromJson -}}
{{- if or (ne (len $hook) 1) (not (pick $hook "exec" "httpGet" "sleep")) -}}
{{- fail (printf "workload.lifecycle.%s is %s: expected exactly one of exec, httpGet and sleep" $name (toJson .)) -}}
{{- end -}}
{{- $_ := set $hook "terminationGracePeriodSeconds" (max 1 $.Values.stopping.applicationSeconds) }}
- {{ include "tenure.jsonOption" (list (print $option "-hook") $hook) | toJson }}
{{- end -}}
{{- end -}}
{{- range include "tenure.relayRoutes" . | fromYamlArray }}
- --relay={{ .from }}:{{ .to }}
{{- end -}}
{{- end -}}

{{/* Whether the options of the chart's own workload name a lock. */}}
{{- define "tenure.hasNamedLock" -}}
{{- if (include "tenure.optionsOf" (dict "command" (list "tenure-run") "args" .Values.workload.runOptions) | fromJson).lock }}true{{ end -}}
{{- end -}}

{{/* The kubelet expands $(NAME) in a command, and reduces $$ to $. Takes a list: the option's name and its value. */}}
{{- define "tenure.jsonOption" -}}
{{- printf "--%s=%s" (first .) (toRawJson (last .)) | replace "$" "$$" -}}
{{- end -}}

{{/*
Returns a probe or a lifecycle hook as JSON, with a number in place of a port name. Takes a list: the container's ports, the
handler's name, the handler, and the name of those ports.
*/}}
{{- define "tenure.resolvePorts" -}}
{{- $numbers := dict -}}
{{- range first . -}}
{{- if .name }}{{ $_ := set $numbers .name .containerPort }}{{ end -}}
{{- end -}}
{{- $resolved := dict -}}
{{- range $key, $value := index . 2 | deepCopy -}}
{{- if and (has $key (list "httpGet" "tcpSocket" "grpc")) (kindIs "map" $value) -}}
{{- $port := get $numbers (toString $value.port) | default $value.port | toString -}}
{{- if not (regexMatch "^[1-9][0-9]*$" $port) -}}
{{- fail (printf "%s.%s.port is %q: expected a number, or the name of a port in %s" (index $ 1) $key $port (last $)) -}}
{{- end -}}
{{- $_ := set $value "port" (int $port) -}}
{{- end -}}
{{- if not (kindIs "invalid" $value) }}{{ $_ := set $resolved $key $value }}{{ end -}}
{{- end -}}
{{- toJson $resolved -}}
{{- end -}}

{{/* Include under `initContainers:`. */}}
{{- define "tenure.copyRun" -}}
- name: tenure-run
  {{- include "tenure.ownContainer" . | nindent 2 }}
  args: [copy-run, /opt/tenure]
  volumeMounts:
    - { name: tenure-run, mountPath: /opt/tenure }
{{- end -}}

{{/* Include under `volumes:`. */}}
{{- define "tenure.runVolume" -}}
- name: tenure-run
  emptyDir: { sizeLimit: 16Mi }
{{- end -}}
