{{/*
Parses durations such as 300ms, 1.5s and 1m30s, so that an invalid value fails the installation instead of the pods. The
syntax is that of src/base/duration.ts, and test/chart/spellings.test.ts checks that the two parsers agree.
*/}}

{{/* Returns whole milliseconds, or fails. Takes a dict: name, value, leastMs, mostMs and allowed (the range as text). */}}
{{- define "tenure.durationMs" -}}
{{- $text := .value | toString | trim -}}
{{- $expected := printf "expected a duration %s with a unit (ms, s, m or h), such as 1.5s or 1m30s" .allowed -}}
{{- $error := printf "%s is %q: %s" .name $text $expected -}}
{{- $term := `([0-9]{1,12}(\.[0-9]{1,12})?|\.[0-9]{1,12}) *(ms|s|m|h) *` -}}
{{- if not (regexMatch (printf "^(0|(%s)+)$" $term) $text) }}{{ fail $error }}{{ end -}}
{{- $unitMs := dict "ms" 1.0 "s" 1000.0 "m" 60000.0 "h" 3600000.0 -}}
{{- $ms := 0.0 -}}
{{- range regexFindAll $term $text -1 -}}
{{- $ms = addf $ms (mulf (regexFind "[0-9.]+" . | float64) (get $unitMs (regexFind "[a-z]+" .))) -}}
{{- end -}}
{{- $ms = round $ms 0 -}}
{{- if or (lt $ms (.leastMs | float64)) (gt $ms (.mostMs | float64)) }}{{ fail $error }}{{ end -}}
{{- $ms | int64 -}}
{{- end -}}

{{/*
A lost lease restarts a singleton's program, which costs more than a quick failover saves. A shared group keeps the short
lease: its other workloads did not choose the slower failover.
*/}}
{{- define "tenure.leaseDuration" -}}
{{- $isLoneSingleton := and (not (empty .Values.workload.singleton)) (empty .Values.workloads) -}}
{{- .Values.lease.duration | default ($isLoneSingleton | ternary "5s" "2s") -}}
{{- end -}}

{{- define "tenure.leaseMs" -}}
{{- include "tenure.durationMs" (dict "name" "lease.duration" "value" (include "tenure.leaseDuration" .) "leastMs" 300 "mostMs" 3600000 "allowed" "from 300ms to 1h") -}}
{{- end -}}

{{/*
The drain timeout as text, or nothing for the sidecar's default. By default, a transfer gives a singleton as much time to
stop as a pod deletion does.
*/}}
{{- define "tenure.drainTimeout" -}}
{{- with .Values.stopping.drainTimeout | toString -}}
{{- . -}}
{{- else -}}
{{- if .Values.workload.singleton }}{{ min 3600 .Values.stopping.applicationSeconds }}s{{ end -}}
{{- end -}}
{{- end -}}

{{- define "tenure.drainMs" -}}
{{- include "tenure.durationMs" (dict "name" "stopping.drainTimeout" "value" (include "tenure.drainTimeout" . | default "10s") "leastMs" 0 "mostMs" 3600000 "allowed" "from 0 to 1h") -}}
{{- end -}}

{{/*
The time that a pod needs to shut down: first the application, then the handover. A plain sidecar drains while the
application stops, whereas a native sidecar receives SIGTERM only afterwards. The handover waits up to one lease
duration for a successor. A second lease duration plus 5 s covers leaving the group and the kubelet's overhead.
*/}}
{{- define "tenure.terminationGracePeriodSeconds" -}}
{{- $t := (.Subcharts).tenure | default . -}}
{{- $handover := add (divf (mulf 2 (include "tenure.leaseMs" $t | float64)) 1000 | ceil) 5 -}}
{{- $application := $t.Values.stopping.applicationSeconds | int64 -}}
{{- if not $t.Values.sidecar.native -}}
{{- /* A lease that was granted just before the drain began can outlast the drain timeout. */ -}}
{{- $drain := divf (addf (include "tenure.drainMs" $t | float64) (include "tenure.leaseMs" $t | float64)) 1000 | ceil | int64 -}}
{{- $application = max $application $drain -}}
{{- end -}}
{{- add $application $handover -}}
{{- end -}}
