{{/*
Runs an unmodified program as a singleton. An init container copies tenure-run into a shared volume, and tenure-run
starts the program on the leader.
*/}}

{{/* Fields for the application container. `command` is prepended to the program's command. */}}
{{- define "tenure.run" -}}
command: [/opt/tenure/tenure-run, --]
env:
  - { name: TENURE_URL, value: "http://127.0.0.1:{{ .Values.sidecar.ports.lock }}" }
volumeMounts:
  - { name: tenure-run, mountPath: /opt/tenure, readOnly: true }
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
