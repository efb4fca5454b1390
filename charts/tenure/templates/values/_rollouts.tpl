{{/*
Verified rollouts. The pod label tenure/verify-rollouts turns them on in the sidecar. The pods of an unproven revision
are then unready, which the leader Service and the PodDisruptionBudget must allow for.
*/}}

{{/*
A standby pod is ready without running the program, so only a trial stops a singleton's broken release. This turns
verifyRollouts on for the chart's own singleton, unless a trial cannot work or would cost an outage.
*/}}
{{- define "tenure.defaultRollouts" -}}
{{- $workload := .Values.workload -}}
{{- if and (kindIs "invalid" .Values.verifyRollouts) $workload.singleton (include "tenure.runsWorkload" .) -}}
  {{- $isShared := or .Values.maxMembers .Values.workloads -}}
  {{- $cannotLead := or (include "tenure.hasNamedLock" .) (hasKey $workload.podLabels "tenure/eligible") -}}
  {{- $keepsNoOldPod := and (eq $workload.kind "StatefulSet") (eq (toString .Values.replicas) "1") -}}
  {{- $needsReadyLeader := eq (toString .Values.leaderService.publishNotReadyAddresses) "false" -}}
  {{- $isOff := or $isShared $cannotLead $keepsNoOldPod $needsReadyLeader (include "tenure.hasRolloutVariable" .) -}}
  {{- $_ := set .Values "verifyRollouts" (not $isOff) -}}
{{- end -}}
{{- end -}}

{{- define "tenure.hasRolloutVariable" -}}
{{- if contains `"name":"TENURE_VERIFY_ROLLOUTS"` (toJson .Values.sidecar.env) }}true{{ end -}}
{{- end -}}

{{/* Whether the values turn verified rollouts on for any workload of the group. */}}
{{- define "tenure.verifiesRollouts" -}}
{{- $isOn := .Values.verifyRollouts -}}
{{- range .Values.workloads }}{{ $isOn = or $isOn (. | default dict).verifyRollouts }}{{ end -}}
{{- if $isOn }}true{{ end -}}
{{- end -}}

{{/*
Whether the leader Service routes to an unready leader, as the leader is during its trial. That also overrides the
application's own readiness probe, so it is the default only if the kubelet is known to run none.
*/}}
{{- define "tenure.publishesUnreadyLeader" -}}
{{- $choice := .Values.leaderService.publishNotReadyAddresses -}}
{{- if kindIs "bool" $choice -}}
{{- if $choice }}true{{ end -}}
{{- else if and .Values.verifyRollouts (include "tenure.runsWorkload" .) -}}
{{- if or .Values.workload.singleton (not .Values.workload.readinessProbe) }}true{{ end -}}
{{- end -}}
{{- end -}}

{{- define "tenure.validateRollouts" -}}
{{- if hasKey .Values.workload.podLabels "tenure/verify-rollouts" -}}
{{- fail "workload.podLabels contains tenure/verify-rollouts: use the value verifyRollouts, which also adapts the leader Service and the PodDisruptionBudget" -}}
{{- end -}}
{{- if and .Values.verifyRollouts (include "tenure.hasRolloutVariable" .) -}}
{{- fail "verifyRollouts is true, but sidecar.env sets TENURE_VERIFY_ROLLOUTS for all pods: remove one of them" -}}
{{- end -}}
{{- if include "tenure.verifiesRollouts" . -}}
{{- if and .Values.leaderService.ports (not (include "tenure.runsWorkload" .)) (not (kindIs "bool" .Values.leaderService.publishNotReadyAddresses)) -}}
{{- fail "verifyRollouts is on, so a new leader is unready during its trial: set leaderService.publishNotReadyAddresses to true to route to it anyway, or to false if the leader Service must obey the application's readiness probe" -}}
{{- end -}}
{{- end -}}
{{- end -}}
