{{/* The values under `leader`. A variable is set only if it differs from the default. */}}

{{- define "tenure.leaderVariables" -}}
{{- with .Values.leader -}}
{{- with .priorityByLabel.values }}
{{- $pairs := list }}
{{- range $value, $priority := . }}{{ $pairs = append $pairs (printf "%s=%d" $value (int $priority)) }}{{ end }}
- { name: TENURE_PRIORITY_MAP, value: {{ join "," $pairs | quote }} }
{{- end }}
{{- with .priorityTakeoverDelay }}
- { name: TENURE_PRIORITY_TAKEOVER_DELAY, value: {{ . | quote }} }
{{- end }}
{{- if .handoverOnApiLoss }}
- { name: TENURE_HANDOVER_ON_API_LOSS, value: "true" }
{{- end }}
{{- if .label }}
- { name: TENURE_LEADER_LABEL, value: "true" }
{{- end }}
{{- with int .deletionCost }}
- { name: TENURE_LEADER_DELETION_COST, value: {{ . | quote }} }
{{- end }}
{{- end -}}
{{- end -}}

{{/* Whether the leader writes a label or an annotation to its pod. */}}
{{- define "tenure.marksLeader" -}}
{{- if or .Values.leader.label (int .Values.leader.deletionCost) }}true{{ end -}}
{{- end -}}

{{- define "tenure.validateLeader" -}}
{{- with .Values.leader.priorityTakeoverDelay -}}
{{- $_ := include "tenure.durationMs" (dict "name" "leader.priorityTakeoverDelay" "value" . "leastMs" 1000 "mostMs" 3600000 "allowed" "from 1s to 1h") -}}
{{- end -}}
{{- with .Values.leader.priorityByLabel -}}
{{- if ne (empty .name) (empty .values) -}}
{{- fail "leader.priorityByLabel is incomplete: expected both `name`, a pod label, and `values`, such as {eu-west-1a: 100}" -}}
{{- end -}}
{{- range $.Values.sidecar.env -}}
{{- if and (eq .name "TENURE_PRIORITY") $.Values.leader.priorityByLabel.name -}}
{{- fail "leader.priorityByLabel is set, but sidecar.env sets TENURE_PRIORITY for all pods: remove one of them" -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- if and (include "tenure.marksLeader" .) (eq .Values.leaderService.labelPermission "none") -}}
{{- fail "leaderService.labelPermission is \"none\": expected auto, pods/status or pods, because leader.label and leader.deletionCost modify the leader's pod" -}}
{{- end -}}
{{- end -}}
