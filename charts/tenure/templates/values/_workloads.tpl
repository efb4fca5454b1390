{{/*
The entries of `workloads`. All pods of a group run the same sidecar container, which reads the settings that differ
between workloads from the pod's labels.
*/}}

{{/* An entry as YAML, without its empty keys. Takes a list: the context and the entry's key. */}}
{{- define "tenure.workloadEntry" -}}
{{- $t := ((first .).Subcharts).tenure | default (first .) -}}
{{- include "tenure.accept" $t -}}
{{- if not (hasKey $t.Values.workloads (last .)) -}}
{{- fail (printf "workloads has no entry %q: add one, such as `%s: {}`, to the values of the tenure chart" (last .) (last .)) -}}
{{- end -}}
{{- range $key, $value := get $t.Values.workloads (last .) | default dict -}}
{{- if not (kindIs "invalid" $value) }}{{ dict $key $value | toYaml | nindent 0 }}{{ end -}}
{{- end -}}
{{- end -}}

{{/* Takes a list: the context and the entry's key. */}}
{{- define "tenure.workloadLabels" -}}
{{- $entry := include "tenure.workloadEntry" . | fromYaml -}}
{{- $labels := include "tenure.podLabels" (first .) | fromYaml -}}
{{- range $key, $label := dict "locksOnly" "tenure/locks-only" "priority" "tenure/priority" "verifyRollouts" "tenure/verify-rollouts" "maxMembers" "tenure/max-members" -}}
{{- if hasKey $entry $key }}{{ $_ := set $labels $label (get $entry $key | toString) }}{{ end -}}
{{- end -}}
{{- toYaml $labels -}}
{{- end -}}

{{/* Takes a list: the context and the entry's key. */}}
{{- define "tenure.workloadAccount" -}}
{{- $entry := include "tenure.workloadEntry" . | fromYaml -}}
{{- if $entry.serviceAccount -}}
{{- $entry.serviceAccount -}}
{{- else if $entry.hook -}}
{{- include "tenure.fullname" (first .) }}-hook
{{- else -}}
{{- include "tenure.serviceAccountName" (first .) -}}
{{- end -}}
{{- end -}}

{{/* The names of all service accounts that have the sidecar's permissions, separated by spaces. */}}
{{- define "tenure.accounts" -}}
{{- $accounts := list (include "tenure.serviceAccountName" .) -}}
{{- $others := list -}}
{{- range .Values.workloads }}{{ $others = append $others (. | default dict).serviceAccount }}{{ end -}}
{{- concat $accounts (compact $others | sortAlpha) | uniq | join " " -}}
{{- end -}}

{{/*
The sidecar's variables that come from the pod's labels and node. A missing label gives an empty variable, which counts
as unset. Kubernetes copies the node's zone to the pod from 1.35 on.
*/}}
{{- define "tenure.labelVariables" -}}
{{- $labels := dict "TENURE_JOB_NAME" "batch.kubernetes.io/job-name" "TENURE_LOCKS_ONLY" "tenure/locks-only" "TENURE_MAX_MEMBERS" "tenure/max-members" "TENURE_PRIORITY" "tenure/priority" "TENURE_VERIFY_ROLLOUTS" "tenure/verify-rollouts" -}}
{{- $labels = merge $labels (dict "POD_TEMPLATE_HASH" "pod-template-hash" "POD_CONTROLLER_REVISION_HASH" "controller-revision-hash" "POD_ZONE" "topology.kubernetes.io/zone") -}}
{{- with .Values.leader.priorityByLabel.name }}{{ $_ := set $labels "TENURE_PRIORITY_KEY" . }}{{ end -}}
{{- $fields := dict "POD_NODE_NAME" "spec.nodeName" -}}
{{- range $name, $label := $labels }}{{ $_ := set $fields $name (printf "metadata.labels['%s']" $label) }}{{ end -}}
{{- /* Server-side apply rejects a variable that is listed twice. */ -}}
{{- range .Values.sidecar.env }}{{ $_ := unset $fields .name }}{{ end -}}
{{- range $name, $field := $fields }}
- name: {{ $name }}
  valueFrom: { fieldRef: { fieldPath: {{ quote $field }} } }
{{- end -}}
{{- end -}}

{{/* Rejects entries that would have no effect. */}}
{{- define "tenure.validateWorkloads" -}}
{{- $variables := list -}}
{{- range .Values.sidecar.env }}{{ $variables = append $variables .name }}{{ end -}}
{{- range $name, $_ := .Values.workloads -}}
{{- $entry := include "tenure.workloadEntry" (list $ $name) | fromYaml -}}
{{- range $key, $setting := dict "locksOnly" "locks-only" "priority" "priority" "verifyRollouts" "verify-rollouts" "maxMembers" "max-members" -}}
{{- $variable := printf "TENURE_%s" (upper $setting | replace "-" "_") -}}
{{- if and (hasKey $entry $key) $.Chart.IsRoot -}}
{{- fail (printf "workloads.%s.%s applies only if this chart is a dependency: set the label tenure/%s on the workload's pods instead" $name $key $setting) -}}
{{- else if and (hasKey $entry $key) (has $variable $variables) -}}
{{- fail (printf "workloads.%s.%s is set, but sidecar.env sets %s for all pods: remove one of them" $name $key $variable) -}}
{{- end -}}
{{- end -}}
{{- if and $entry.hook $.Chart.IsRoot -}}
{{- fail (printf "workloads.%s.hook applies only if this chart is a dependency: remove it, because the hooks of another release can use the group as it is" $name) -}}
{{- else if and $entry.hook (eq $.Values.tls.mode "cert-manager") -}}
{{- fail (printf "workloads.%s.hook is true and tls.mode is \"cert-manager\", whose certificate does not exist before the installation: use another mode, or remove `hook` and run the Job as a post-install and pre-upgrade hook" $name) -}}
{{- end -}}
{{- end -}}
{{- end -}}
