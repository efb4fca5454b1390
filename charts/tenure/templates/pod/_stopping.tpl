{{/* Derives a pod's time to stop from its commands. src/cli/inject/stopping.ts has the same rules. */}}

{{/* Whether the user has chosen a time to stop. Takes a list: the chart context and a pod spec. */}}
{{- define "tenure.hasChosenTime" -}}
{{- $isUsual := eq (int (first .).Values.stopping.applicationSeconds) 30 -}}
{{- if not (and $isUsual (kindIs "invalid" (last .).terminationGracePeriodSeconds)) }}true{{ end -}}
{{- end -}}

{{/*
The time for which a pod waits for its runs: the longest --max-hold, if that is at most an hour. It is 0 beside any other
container, which might ignore SIGTERM, and if the user has chosen a time. Takes a list: the chart context and a pod spec.
*/}}
{{- define "tenure.jobSeconds" -}}
{{- $pod := last . -}}
{{- $isDerived := not (include "tenure.hasChosenTime" .) -}}
{{- $running := $pod.containers | default list -}}
{{- range $pod.initContainers }}{{ if .restartPolicy }}{{ $running = append $running . }}{{ end }}{{ end -}}

{{- $longest := 0 -}}
{{- range $running -}}
  {{- if and $isDerived (ne (toString .name) "tenure") -}}
    {{- $seconds := include "tenure.maxHoldSeconds" . | int -}}
    {{- $isDerived = and (gt $seconds 0) (le $seconds 3600) -}}
    {{- $longest = max $longest $seconds -}}
  {{- end -}}
{{- end -}}
{{- and $isDerived (gt (int $longest) 30) | ternary $longest 0 -}}
{{- end -}}

{{/*
Copies the chart context, with the values under `stopping` that apply to one pod. Unless the values set a drain timeout, a
handover gives a worker as much time as a pod deletion does, but not the time that is meant for a job. A plain sidecar also
applies the drain timeout to a deletion. Takes a list: the dict to fill, the chart context, a pod spec, and the name of its
worker or "".
*/}}
{{- define "tenure.fillPodContext" -}}
{{- $t := index . 1 -}}
{{- $pod := index . 2 -}}
{{- $stopping := deepCopy $t.Values.stopping -}}
{{- $jobSeconds := include "tenure.jobSeconds" (list $t $pod) | int -}}
{{- $_ := set $stopping "applicationSeconds" (add $stopping.applicationSeconds $jobSeconds) -}}

{{- $hasJob := false -}}
{{- $hasShortJob := false -}}
{{- range $pod.containers -}}
  {{- if include "tenure.maxHoldSeconds" . -}}
    {{- $hasJob = true -}}
    {{- $hasShortJob = or $hasShortJob (include "tenure.lacksRun" .) -}}
  {{- end -}}
{{- end -}}

{{- $isNative := $t.Values.sidecar.native -}}
{{- if and (not (toString $stopping.drainTimeout)) (or (last .) (and (not $isNative) (or $jobSeconds $hasShortJob))) -}}
  {{- $seconds := max ($pod.terminationGracePeriodSeconds | default 0) $stopping.applicationSeconds -}}
  {{- $_ = set $stopping "drainTimeout" (printf "%ds" (and $isNative $hasJob | ternary 30 3600 | min $seconds)) -}}
{{- end -}}

{{- range $key, $value := $t }}{{ $_ = set (first $) $key $value }}{{ end -}}
{{- $_ = set (first .) "Values" (set (omit $t.Values "stopping") "stopping" $stopping) -}}
{{- end -}}
