{{/* A warning for each misspelled label of this chart's own workload, after a blank line. */}}
{{- define "tenure.labelWarnings" -}}
{{- $labels := merge dict .Values.workload.podLabels .Values.commonLabels -}}
{{- $settable := list "eligible" "promoted" "locks-only" "priority" -}}
{{- $others := list "max-members" "verify-rollouts" "inject" "singleton" "group" "member" "leader" "relay" "test" "witness" -}}
{{- range $key, $value := $labels }}
{{- if and (regexMatch `(?i)^tenure(\.[a-z.]+)?/` $key) (not (has (trimPrefix "tenure/" $key) (concat $settable $others))) }}

Warning: the pod label {{ $key }} is unknown, and has no effect. The labels are tenure/{{ join ", tenure/" $settable }}.
{{- else if and (eq $key "tenure/eligible") (not (regexMatch `(?i)^(|true|yes|on|1|false|no|off|0|when-promoted)$` (toString $value))) }}

Warning: the pod label tenure/eligible has the unknown value {{ $value }}, which excludes the pods. Use true, false or when-promoted.
{{- end }}
{{- end }}
{{- end -}}

{{/* Whether the sidecar reads the value of a label as true. */}}
{{- define "tenure.isOn" -}}
{{- if regexMatch "^(?i:true|yes|on|1)$" (toString .) }}true{{ end -}}
{{- end -}}
