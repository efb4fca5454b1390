{{/*
Mounts the Secrets behind a scheduled job's variables, so that tenure-run can restart its container after a change. That
makes the pod unready, so it is only for a pod of jobs. src/cli/inject/secrets.ts has the same rules. Takes a pod spec.
*/}}
{{- define "tenure.watchSecrets" -}}
{{- $isForJobs := true -}}
{{- range .containers }}{{ $isForJobs = and $isForJobs (include "tenure.optionsOf" . | fromJson).schedule }}{{ end -}}

{{- range $job := empty $isForJobs | ternary list .containers -}}
  {{- $sources := list -}}
  {{- if and (include "tenure.lacksRun" .) (not (contains `"name":"TENURE_SECRETS"` (toJson .env))) -}}
    {{- range .envFrom }}{{ with .secretRef }}{{ $sources = append $sources (dict "secretName" .name) }}{{ end }}{{ end -}}
    {{- range .env }}{{ with (.valueFrom).secretKeyRef -}}
      {{- $sources = append $sources (dict "secretName" .name "items" (list (dict "key" .key "path" "value"))) -}}
    {{- end }}{{ end -}}
  {{- end -}}
  {{- range $sources -}}
    {{- $name := printf "tenure-secret-%d" (len ($.volumes | default list)) -}}
    {{- $volume := dict "name" $name "secret" (merge (dict "optional" true "defaultMode" 0) .) -}}
    {{- $_ := set $ "volumes" (append ($.volumes | default list) $volume) -}}
    {{- $mount := dict "name" $name "mountPath" (print "/opt/tenure-secrets/" $name) "readOnly" true -}}
    {{- $_ = set $job "volumeMounts" (append ($job.volumeMounts | default list) $mount) -}}
  {{- end -}}
  {{- if $sources }}{{ $_ := set . "env" (append (.env | default list) (dict "name" "TENURE_SECRETS" "value" "/opt/tenure-secrets")) }}{{ end -}}
{{- end -}}
{{- end -}}
