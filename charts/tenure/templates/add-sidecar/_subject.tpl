{{/*
Reads a workload once. Every check and every addition takes the resulting *subject*. Takes a dict with these keys:

  root      the chart context
  workload  the object, or a Job in the shape of a Deployment
  related   under tenure.addSidecar, the result of tenure.indexObjects
  isOwn     whether it is this chart's own workload

It adds `pod`, `labels`, `account`, `isJob`, `isHook`, `isVerified`, `hasChosenTime`, `jobSeconds` and these lists:

  containers  for each one: `name`, `spec`, `isInit`, `isRunning`, `isShort`, `isUnderLock`, `options` and `maxHold`
  short       those that get tenure-run: a parent's in the short form, and this chart's own singleton
  workers     those of them that wait for leadership
*/}}
{{- define "tenure.read" -}}
{{- $pod := .workload.spec.template.spec -}}
{{- $_ := set . "pod" $pod -}}
{{- $_ = set . "labels" .workload.spec.template.metadata.labels -}}
{{- $_ = set . "account" (include "tenure.podAccount" .workload) -}}
{{- $_ = set . "isJob" (include "tenure.isJob" .workload) -}}
{{- $_ = set . "isHook" (and .isJob (include "tenure.hookTool" .workload)) -}}
{{- $_ = set . "isVerified" (get .labels "tenure/verify-rollouts" | include "tenure.isOn") -}}

{{- $containers := list -}}
{{- $short := list -}}
{{- $workers := list -}}
{{- $main := $pod.containers | default list -}}
{{- range $at, $spec := concat $main ($pod.initContainers | default list) -}}
  {{- $isInit := ge $at (len $main) -}}
  {{- $options := include "tenure.optionsOf" $spec | fromJson -}}
  {{- $each := dict "name" (toString .name) "spec" $spec "isInit" $isInit "isRunning" (or (not $isInit) .restartPolicy) "options" $options -}}
  {{- $_ = set $each "isShort" (empty $.isOwn | ternary (include "tenure.lacksRun" $spec) $.root.Values.workload.singleton) -}}
  {{- $_ = set $each "isUnderLock" (include "tenure.runsUnderLock" $spec) -}}
  {{- $_ = set $each "maxHold" (include "tenure.maxHoldSeconds" $options) -}}
  {{- $containers = append $containers $each -}}
  {{- if $each.isShort }}{{ $short = append $short $each }}{{ end -}}
  {{- if and $each.isShort (not (or $.isJob $isInit $options.lock)) }}{{ $workers = append $workers $each }}{{ end -}}
{{- end -}}
{{- $_ = set . "containers" $containers -}}
{{- $_ = set . "short" $short -}}
{{- $_ = set . "workers" $workers -}}

{{- $isUsual := eq (int .root.Values.stopping.applicationSeconds) 30 -}}
{{- $_ = set . "hasChosenTime" (not (and $isUsual (kindIs "invalid" $pod.terminationGracePeriodSeconds))) -}}
{{- $_ = set . "jobSeconds" (include "tenure.jobSeconds" . | int) -}}
{{- end -}}
