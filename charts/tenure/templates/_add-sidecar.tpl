{{/*
Adds the sidecar to a parent chart's rendered manifests. Each addition has a template of its own below, which takes a
list of the chart context and a workload, and changes the workload in place. None of them removes anything, or repeats
what the workload already has. _add-sidecar-checks.tpl has the checks.
*/}}

{{/*
Prints the manifests, with the sidecar in every Deployment, StatefulSet and DaemonSet. Takes a list: the context, the
manifests, the rendered file of the pods' service account or "", and optionally a key of `workloads`.
*/}}
{{- define "tenure.addSidecar" -}}
{{- include "tenure.checkArguments" . -}}
{{- $t := ((first .).Subcharts).tenure | default (first .) -}}
{{- $manifests := index . 1 -}}
{{- $withAccount := print $manifests "\n---\n" (index . 2) -}}
{{- $labels := include "tenure.podLabels" (eq (len .) 4 | ternary (list $t (last .)) $t) | fromYaml -}}
{{- include "tenure.checkKinds" $manifests -}}

{{- range $document := include "tenure.documents" $manifests | fromJsonArray -}}
  {{- $object := fromYaml $document -}}
  {{- if include "tenure.takesSidecar" $object -}}
    {{- include "tenure.checkWorkload" (list $t $object $withAccount) -}}
    {{- include "tenure.extendWorkload" (list $t $object $labels) -}}
    {{- printf "\n---\n%s\n" (toYaml $object) -}}
    {{- include "tenure.podBinding" (list $t $object) -}}
  {{- else -}}
    {{- /* This includes invalid YAML, which Helm then reports as usual. */ -}}
    {{- printf "\n---\n%s" $document -}}
  {{- end -}}
{{- end -}}
{{- end -}}

{{/* The documents of a text, as a JSON list. Like Helm, it ends each with one line break, which a block scalar keeps. */}}
{{- define "tenure.documents" -}}
{{- $documents := list -}}
{{- range regexSplit "(?m)^---" (trim .) -1 -}}
  {{- with trim . }}{{ $documents = append $documents (print . "\n") }}{{ end -}}
{{- end -}}
{{- toJson $documents -}}
{{- end -}}

{{/* Takes an object. */}}
{{- define "tenure.takesSidecar" -}}
{{- if has .kind (list "Deployment" "StatefulSet" "DaemonSet") }}true{{ end -}}
{{- end -}}

{{/* The name of the pods' service account. Takes a workload. */}}
{{- define "tenure.podAccount" -}}
{{- $pod := .spec.template.spec -}}
{{- $pod.serviceAccountName | default $pod.serviceAccount | default "default" -}}
{{- end -}}

{{/* Takes the labels of the pods as a third item. */}}
{{- define "tenure.extendWorkload" -}}
{{- include "tenure.addLabels" . -}}
{{- include "tenure.addAnnotations" . -}}
{{- include "tenure.addContainer" . -}}
{{- include "tenure.addVolumes" . -}}
{{- include "tenure.addGracePeriod" . -}}
{{- include "tenure.addMinReadySeconds" . -}}
{{- include "tenure.addAffinity" . -}}
{{- include "tenure.addSpread" . -}}
{{- end -}}

{{/* The pod's own role labels take precedence over the values. The group's label must match the sidecar's settings. */}}
{{- define "tenure.addLabels" -}}
{{- $labels := (index . 1).spec.template.metadata.labels -}}
{{- range $key, $value := last . -}}
  {{- if or (eq $key "tenure/group") (not (hasKey $labels $key)) -}}
    {{- $_ := set $labels $key $value -}}
  {{- end -}}
{{- end -}}
{{- end -}}

{{/* The annotation is a list of volumes, so it is joined with the pod's own. */}}
{{- define "tenure.addAnnotations" -}}
{{- $metadata := (index . 1).spec.template.metadata -}}
{{- $annotations := $metadata.annotations | default dict -}}
{{- range $key, $value := include "tenure.podAnnotations" (first .) | fromYaml -}}
  {{- $items := printf "%s,%s" (get $annotations $key | default "") $value | splitList "," -}}
  {{- $_ := set $annotations $key (compact $items | uniq | join ",") -}}
{{- end -}}
{{- $_ := set $metadata "annotations" $annotations -}}
{{- end -}}

{{/* The sidecar comes last, unless the pod already has it, such as before an init container that acquires a lock. */}}
{{- define "tenure.addContainer" -}}
{{- $t := first . -}}
{{- $pod := (index . 1).spec.template.spec -}}
{{- $names := list -}}
{{- range concat ($pod.initContainers | default list) ($pod.containers | default list) -}}
  {{- $names = append $names .name -}}
{{- end -}}

{{- if not (has "tenure" $names) -}}
  {{- $key := $t.Values.sidecar.native | ternary "initContainers" "containers" -}}
  {{- $template := $t.Values.sidecar.native | ternary "tenure.sidecar" "tenure.plainSidecar" -}}
  {{- $_ := set $pod $key (concat (get $pod $key | default list) (include $template $t | fromYamlArray)) -}}
{{- end -}}
{{- end -}}

{{/* The volumes come first, as with the separate templates, so that a change between the two forms restarts no pod. */}}
{{- define "tenure.addVolumes" -}}
{{- $pod := (index . 1).spec.template.spec -}}
{{- $own := $pod.volumes | default list -}}
{{- $names := list -}}
{{- range $own }}{{ $names = append $names .name }}{{ end -}}

{{- $missing := list -}}
{{- range include "tenure.volumes" (first .) | fromYamlArray -}}
  {{- if not (has .name $names) }}{{ $missing = append $missing . }}{{ end -}}
{{- end -}}
{{- $_ := set $pod "volumes" (concat $missing $own) -}}
{{- end -}}

{{/* A pod that sets no grace period has the 30 s that Kubernetes gives it. */}}
{{- define "tenure.addGracePeriod" -}}
{{- $pod := (index . 1).spec.template.spec -}}
{{- $own := kindIs "invalid" $pod.terminationGracePeriodSeconds | ternary 30 $pod.terminationGracePeriodSeconds -}}
{{- $needed := include "tenure.terminationGracePeriodSeconds" (first .) -}}
{{- $_ := set $pod "terminationGracePeriodSeconds" (max $own $needed) -}}
{{- end -}}

{{/* Gives each new pod time to become a voter. The workload's own value stays, even if it is 0. */}}
{{- define "tenure.addMinReadySeconds" -}}
{{- $spec := (index . 1).spec -}}
{{- if kindIs "invalid" $spec.minReadySeconds }}{{ $_ := set $spec "minReadySeconds" 10 }}{{ end -}}
{{- end -}}

{{- define "tenure.addAffinity" -}}
{{- $pod := (index . 1).spec.template.spec -}}
{{- with include "tenure.affinity" (list (first .) $pod.affinity) | fromYaml -}}
  {{- $_ := set $pod "affinity" . -}}
{{- end -}}
{{- end -}}

{{/* Spreads pods that have no such rule of their own. workload.yaml explains the skew and the version. */}}
{{- define "tenure.addSpread" -}}
{{- $workload := index . 1 -}}
{{- $pod := $workload.spec.template.spec -}}
{{- $hasRule := or $pod.topologySpreadConstraints ($pod.affinity).podAffinity ($pod.affinity).podAntiAffinity -}}

{{- if not (or $hasRule (eq $workload.kind "DaemonSet")) -}}
  {{- $isLarge := hasKey $workload.spec.template.metadata.labels "tenure/max-members" -}}
  {{- $constraint := dict "topologyKey" "kubernetes.io/hostname" "whenUnsatisfiable" "ScheduleAnyway" -}}
  {{- $_ := set $constraint "maxSkew" ($isLarge | ternary 5 1) -}}
  {{- $_ = set $constraint "labelSelector" $workload.spec.selector -}}
  {{- $kubernetes := (first .).Capabilities.KubeVersion.Version -}}
  {{- if and (eq $workload.kind "Deployment") (semverCompare ">=1.27.0-0" $kubernetes) -}}
    {{- $_ = set $constraint "matchLabelKeys" (list "pod-template-hash") -}}
  {{- end -}}
  {{- $_ = set $pod "topologySpreadConstraints" (list $constraint) -}}
{{- end -}}
{{- end -}}

{{/*
Prints a RoleBinding for the pods' account, unless the chart's own already covers it. Its name includes the account, so
that the old pods keep their permissions during a rollout that changes the account.
*/}}
{{- define "tenure.podBinding" -}}
{{- $t := first . -}}
{{- $group := include "tenure.fullname" $t -}}
{{- $account := include "tenure.podAccount" (last .) -}}
{{- if not (has $account (include "tenure.accounts" $t | splitList " ")) -}}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  {{- include "tenure.keptMetadata" (list $t (list $group (last .).metadata.name $account | join ":")) | nindent 2 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ quote $group }} }
subjects:
  - { kind: ServiceAccount, name: {{ quote $account }}, namespace: {{ include "tenure.namespace" $t | quote }} }
{{- end -}}
{{- end -}}
