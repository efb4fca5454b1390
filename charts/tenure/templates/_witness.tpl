{{/*
Witnesses: pods that run only the sidecar. They lack the label tenure/group, so nothing that selects the application's
pods selects them: no workload, Service, PodDisruptionBudget, spread constraint, autoscaler or monitor. A witness finds
the other pods through the headless Service, and they find it through the Lease and the group's configuration.
*/}}

{{- define "tenure.witnessSelector" -}}
{{ dict "tenure/witness" (include "tenure.fullname" .) | toYaml }}
{{- end -}}

{{/*
Only a voter can restore the group, and a group of four pods has three voters. A second witness keeps a seat for one of
them with three pods, and with four of which one is missing.

A selector that names a node leaves room for only one witness. An upgrade keeps an existing second one beside three or
four pods, where both are a minority of the voters, because the group would otherwise lose its protection.
*/}}
{{- define "tenure.witnessCount" -}}
{{- $replicas := toString .Values.replicas -}}
{{- $count := get (dict "0" 0 "1" 1 "2" 1) $replicas | toString | default "2" -}}
{{- if and (eq $count "2") (hasKey .Values.witness.nodeSelector "kubernetes.io/hostname") -}}
{{- $existing := lookup "apps/v1" "Deployment" .Release.Namespace (printf "%s-witness" (include "tenure.fullname" .)) -}}
{{- if not (and (has $replicas (list "3" "4")) (eq (dig "spec" "replicas" 0 $existing | int) 2)) }}{{ $count = "1" }}{{ end -}}
{{- end -}}
{{- $count -}}
{{- end -}}

{{/* The group's sidecar as a regular container, without the settings that describe an application. */}}
{{- define "tenure.witnessContainer" -}}
{{- $container := include "tenure.container" . | fromYamlArray | first -}}
{{- $env := list -}}
{{- range $container.env -}}
{{- if not (regexMatch "^TENURE_(SIGTERM|WITNESS|LOCKS_ONLY|JOB_NAME|VERIFY_ROLLOUTS|PRIORITY(_KEY|_MAP)?)$" .name) -}}
{{- $env = append $env . -}}
{{- end -}}
{{- end -}}
{{- $own := list (dict "name" "TENURE_SIGTERM" "value" "handover") (dict "name" "TENURE_WITNESS" "value" "true") -}}
{{- $_ := set $container "env" (concat $env $own) -}}
{{- /* No application waits for the witness, so a restart would not help one that cannot join. */ -}}
{{- $_ = set $container.startupProbe.httpGet "path" "/healthz" -}}
{{- toYaml (list $container) -}}
{{- end -}}

{{- define "tenure.validateWitness" -}}
{{- if regexMatch `^v?0\.[0-9](\.|-|$)` (.Values.image.tag | toString) -}}
{{- fail (printf "image.tag is %q: witness.enabled requires 0.10.0 or later" (.Values.image.tag | toString)) -}}
{{- end -}}
{{- if and (not .Values.lease.fastRecovery) (not (has (toString .Values.replicas) (list "0" "1"))) -}}
{{- fail "witness.enabled is true and lease.fastRecovery is false: a witness of more than one replica needs fast recovery, so change one of them" -}}
{{- end -}}
{{- if hasKey .Values.witness.podLabels "tenure/group" -}}
{{- fail "witness.podLabels contains tenure/group: remove it, because that label selects the application's pods" -}}
{{- end -}}
{{- end -}}
