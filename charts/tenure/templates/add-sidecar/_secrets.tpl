{{/*
Mounts the Secrets behind a scheduled job's variables, so that tenure-run can restart its container after a change. That
makes the pod unready, so it is only for a pod of jobs. src/cli/inject/secrets.ts has the same rules. Takes the subject.
*/}}
{{- define "tenure.watchSecrets" -}}
{{- $isForJobs := true -}}
{{- range .containers }}{{ if not (or .isInit .options.schedule) }}{{ $isForJobs = false }}{{ end }}{{ end -}}

{{- $volumes := list -}}
{{- range .containers -}}
  {{- $hasChosen := false -}}
  {{- range .spec.env }}{{ if eq (toString .name) "TENURE_SECRETS" }}{{ $hasChosen = true }}{{ end }}{{ end -}}
  {{- if and $isForJobs .isShort (not .isInit) (not $hasChosen) -}}
    {{- $job := .spec -}}
    {{- $sources := include "tenure.secretsOf" $job | fromJsonArray -}}
    {{- range $sources -}}
      {{- $name := printf "tenure-secret-%d" (len $volumes) -}}
      {{- $volumes = append $volumes (dict "name" $name "secret" .secret) -}}
      {{- $mount := dict "name" $name "mountPath" (print "/opt/tenure-secrets/" .path) "readOnly" true -}}
      {{- $_ := set $job "volumeMounts" (append ($job.volumeMounts | default list) $mount) -}}
    {{- end -}}
    {{- if $sources -}}
      {{- $_ := set $job "env" (append ($job.env | default list) (dict "name" "TENURE_SECRETS" "value" "/opt/tenure-secrets")) -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- if $volumes }}{{ $_ := set .pod "volumes" (concat (.pod.volumes | default list) $volumes) }}{{ end -}}
{{- end -}}

{{/*
A JSON list with the volume's `secret` and the mount's `path` for each Secret of a container. The folder shows tenure-run
whether the container names keys, without which it could not start again. Takes a container.
*/}}
{{- define "tenure.secretsOf" -}}
{{- $whole := list -}}
{{- range .envFrom }}{{ with (.secretRef).name }}{{ $whole = append $whole (toString .) }}{{ end }}{{ end -}}
{{- $named := dict -}}
{{- range .env -}}
  {{- $source := (.valueFrom).secretKeyRef | default dict -}}
  {{- with $source.name -}}
    {{- $item := dict "key" $source.key "path" $source.key -}}
    {{- $_ := set $named (toString .) (append (get $named (toString .) | default list) $item | uniq) -}}
  {{- end -}}
{{- end -}}

{{- $sources := list -}}
{{- range concat $whole (keys $named) | uniq | sortAlpha -}}
  {{- $secret := dict "secretName" . "optional" true "defaultMode" 0 -}}
  {{- if not (has . $whole) }}{{ $_ := set $secret "items" (get $named .) }}{{ end -}}
  {{- $sources = append $sources (dict "secret" $secret "path" (print (hasKey $named . | ternary "named/" "whole/") .)) -}}
{{- end -}}
{{- toJson $sources -}}
{{- end -}}
