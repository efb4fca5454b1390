{{/*
The bound on the members of a large workload. The pod label tenure/max-members sets it in the sidecar, so that it reaches
only that workload, and not the witnesses, Jobs and other workloads for which the group keeps room.
*/}}

{{- define "tenure.validateMembers" -}}
{{- $bound := .Values.maxMembers -}}
{{- $workload := .Values.workload -}}
{{- if and (gt (int .Values.replicas) 50) (not $bound) -}}
{{- fail (printf "replicas is %d, but a group supports 50 pods: set maxMembers to 16, so that the other pods wait outside the group" (int .Values.replicas)) -}}
{{- end -}}
{{- if hasKey $workload.podLabels "tenure/max-members" -}}
{{- fail "workload.podLabels contains tenure/max-members: use the value maxMembers" -}}
{{- end -}}
{{- if contains `"name":"TENURE_MAX_MEMBERS"` (toJson .Values.sidecar.env) -}}
{{- fail "sidecar.env sets TENURE_MAX_MEMBERS for all pods, but Jobs and locks-only pods cannot start with it: use the value maxMembers" -}}
{{- end -}}

{{- if not $bound -}}
{{- else if .Values.inject -}}
{{- fail (printf "maxMembers would apply to every injected pod, including those of Jobs: remove it, and set the label tenure/max-members: \"%v\" on the pods of the large workload" $bound) -}}
{{- else if and .Values.workloads (not .Chart.IsRoot) -}}
{{- fail "maxMembers would apply to every entry of workloads, including Jobs: remove it, and set workloads.<name>.maxMembers for the large workload" -}}
{{- else if .Values.verifyRollouts -}}
{{- fail "maxMembers is set and verifyRollouts is true, but a pod that waits outside the group cannot learn the result of a trial: remove one of them" -}}
{{- else if $workload.relay -}}
{{- fail "maxMembers and workload.relay are set, but the relay forwards connections only between members: remove one of them" -}}
{{- else if or (include "tenure.hasNamedLock" .) (get $workload.podLabels "tenure/locks-only" | include "tenure.isOn") -}}
{{- fail "maxMembers is set, but the workload needs named locks, which a pod that waits outside the group cannot use: remove maxMembers" -}}
{{- end -}}

{{- range $name, $_ := .Values.workloads -}}
{{- $entry := include "tenure.workloadEntry" (list $ $name) | fromYaml -}}
{{- if not (hasKey $entry "verifyRollouts") }}{{ $_ := set $entry "verifyRollouts" $.Values.verifyRollouts }}{{ end -}}
{{- range $key := list "verifyRollouts" "locksOnly" "hook" -}}
{{- if and $entry.maxMembers (get $entry $key) -}}
{{- fail (printf "workloads.%s has maxMembers and %s, which needs every pod to be a member of the group: remove maxMembers, or set workloads.%s.%s to false" $name $key $name $key) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}
