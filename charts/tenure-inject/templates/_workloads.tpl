{{/* CEL for the kinds of workload, and for the labels that configure their pods. Each template takes a CEL expression. */}}

{{/* Takes a workload. */}}
{{- define "tenure-inject.podTemplate" -}}
(has({{ . }}.spec.jobTemplate) ? {{ . }}.spec.jobTemplate.spec.template : {{ . }}.spec.template)
{{- end -}}

{{/* Takes a singleton's annotations. Whether its program runs under a named lock, and so needs no leadership. */}}
{{- define "tenure-inject.usesNamedLock" -}}
string({{ . }}[?'tenure/run-options'].orValue('')).matches(r'(^|\s)--?lock[=\s]')
{{- end -}}

{{/*
Takes a pod's labels. Rejects values with which the sidecar would not start or a singleton would never run, and
annotations that would have no effect.
*/}}
{{- define "tenure-inject.labelValidations" -}}
{{- $locksOnly := printf "%s[?'tenure/locks-only'].orValue('').lowerAscii()" . -}}
- expression: >-
    {{ $locksOnly }} in ['', 'true', 'yes', 'on', '1', 'false', 'no', 'off', '0']
  message: "The label tenure/locks-only is invalid: expected true or false."
- expression: >-
    {{ . }}[?'tenure/priority'].orValue('').matches('^0*([0-9]{0,2}|100)$')
  message: "The label tenure/priority is invalid: expected a whole number from 0 to 100."
- expression: >-
    !variables.wantsSingleton || {{ include "tenure-inject.usesNamedLock" "variables.annotations" }}
    || !({{ $locksOnly }} in ['true', 'yes', 'on', '1'])
  message: "tenure/singleton runs the program on the leader, but a pod with tenure/locks-only never leads. Remove one of the labels."
{{- range list "tenure/run-options" "tenure/probes" }}
- expression: >-
    variables.wantsSingleton || string(variables.annotations[?'{{ . }}'].orValue('')).trim() == ''
  message: "The annotation {{ . }} requires the label tenure/singleton, because only a singleton runs under tenure-run. Set the label, or remove the annotation."
{{- end }}
{{- end -}}
