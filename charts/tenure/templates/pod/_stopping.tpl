{{/* Derives a pod's time to stop from its commands. src/cli/inject/stopping.ts has the same rules. */}}

{{/*
The time for which a pod waits for its runs: the longest --max-hold, if that is at most an hour. It is 0 beside any other
container, which might ignore SIGTERM, and if the user has chosen a time. Takes a subject.
*/}}
{{- define "tenure.jobSeconds" -}}
{{- $isDerived := not .hasChosenTime -}}
{{- $longest := 0 -}}
{{- range .containers -}}
  {{- if and .isRunning (ne .name "tenure") -}}
    {{- $isDerived = and $isDerived (gt (int .maxHold) 0) (le (int .maxHold) 3600) -}}
    {{- $longest = max $longest (int .maxHold) -}}
  {{- end -}}
{{- end -}}
{{- and $isDerived (gt (int $longest) 30) | ternary $longest 0 -}}
{{- end -}}

{{/*
Gives a subject its `podContext`: the chart context, with the values under `stopping` for that pod. Unless the values set a
drain timeout, a handover gives a worker as much time as a pod deletion does, but not the time that is meant for a job. A
plain sidecar also applies the drain timeout to a deletion. `probeSeconds` is that time after a failed probe, if it exceeds
the default of tenure-run.
*/}}
{{- define "tenure.addPodContext" -}}
{{- $stopping := deepCopy .root.Values.stopping -}}
{{- $_ := set $stopping "applicationSeconds" (add $stopping.applicationSeconds .jobSeconds) -}}

{{- $hasJob := false -}}
{{- $hasShortJob := false -}}
{{- range .containers -}}
  {{- $hasJob = or $hasJob (and (not .isInit) (ne .maxHold "")) -}}
  {{- $hasShortJob = or $hasShortJob (and (not .isInit) .maxHold .isShort) -}}
{{- end -}}

{{- $isNative := .root.Values.sidecar.native -}}
{{- $seconds := max (.pod.terminationGracePeriodSeconds | default 0) $stopping.applicationSeconds -}}
{{- if and (not $hasJob) (gt $seconds 30) }}{{ $_ = set . "probeSeconds" $seconds }}{{ end -}}
{{- if and (not (toString $stopping.drainTimeout)) (or .workers (and (not $isNative) (or .jobSeconds $hasShortJob))) -}}
  {{- $_ = set $stopping "drainTimeout" (printf "%ds" (and $isNative $hasJob | ternary 30 3600 | min $seconds)) -}}
{{- else -}}
  {{- $_ = set $stopping "drainTimeout" (include "tenure.drainTimeout" .root) -}}
{{- end -}}
{{- $_ = set . "podContext" (set (omit .root "Values") "Values" (set (omit .root.Values "stopping") "stopping" $stopping)) -}}
{{- end -}}
