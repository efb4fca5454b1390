{{/* Decides which Jobs and CronJobs get the sidecar from tenure.addSidecar, and checks that their pods can complete. */}}

{{/* Takes an object. Other API groups have a kind Job too. */}}
{{- define "tenure.isJob" -}}
{{- if and (has .kind (list "Job" "CronJob")) (hasPrefix "batch/" (toString .apiVersion)) }}true{{ end -}}
{{- end -}}

{{/* Takes an object. */}}
{{- define "tenure.isHookJob" -}}
{{- if and (include "tenure.isJob" .) (include "tenure.hookTool" .) }}true{{ end -}}
{{- end -}}

{{/*
Most Jobs have nothing to do with tenure, and the template of an existing one is immutable, so a Job must opt in. A pod
with the label tenure/inject gets its sidecar from the admission policy. Takes a Job or CronJob.
*/}}
{{- define "tenure.jobTakesSidecar" -}}
{{- $pod := (((.spec).jobTemplate | default .).spec).template | default dict -}}
{{- $hasSidecar := hasKey (($pod.metadata).labels | default dict) "tenure/inject" -}}
{{- $runsUnderLock := false -}}
{{- range concat (($pod.spec).initContainers | default list) (($pod.spec).containers | default list) -}}
  {{- if eq (toString .name) "tenure" }}{{ $hasSidecar = true }}{{ end -}}
  {{- if include "tenure.runsUnderLock" . }}{{ $runsUnderLock = true }}{{ end -}}
{{- end -}}

{{- $label := include "tenure.sidecarLabel" . -}}
{{- if or (eq $label "true") (and $runsUnderLock (not $hasSidecar) (ne $label "false")) }}true{{ end -}}
{{- end -}}

{{/*
Gives a Job or CronJob the shape of a Deployment, with a name and with pod labels. The view shares the pod template with
the object. Takes a list: the dict to fill, and the object.
*/}}
{{- define "tenure.viewJob" -}}
{{- $object := last . -}}
{{- $spec := ($object.spec.jobTemplate | default $object).spec -}}
{{- $podMetadata := $spec.template.metadata | default dict -}}
{{- $_ := set $spec.template "metadata" (set $podMetadata "labels" ($podMetadata.labels | default dict)) -}}

{{- $metadata := set (deepCopy $object.metadata) "name" ($object.metadata.name | default $object.metadata.generateName) -}}
{{- range $key, $value := dict "apiVersion" $object.apiVersion "kind" $object.kind "metadata" $metadata "spec" $spec -}}
  {{- $_ = set (first $) $key $value -}}
{{- end -}}
{{- end -}}

{{/* The following checks take the arguments of _add-sidecar-checks.tpl. */}}
{{- define "tenure.checkNativeSidecar" -}}
{{- $t := first . -}}
{{- if not $t.Values.sidecar.native -}}
would never complete, because a plain sidecar keeps its pod running.
If it needs no sidecar, give it the label `tenure/sidecar: "false"`. Otherwise, on Kubernetes 1.29 or later, set this
under `{{ $t.Chart.Name }}.sidecar`:

native: true
{{- end -}}
{{- end -}}

{{/*
One entry suffices for all Jobs, because the hooks that it enables belong to the whole group. A pre-upgrade hook is as
early in the upgrade that adds tenure or the Job's account. With cert-manager, no earlier certificate is possible.
*/}}
{{- define "tenure.checkEarlyHook" -}}
{{- $t := first . -}}
{{- $annotations := (index . 1).metadata.annotations | default dict -}}
{{- $phases := print (get $annotations "helm.sh/hook") "," (get $annotations "argocd.argoproj.io/hook") -}}
{{- $phase := regexFind "pre-install|PreSync" $phases -}}
{{- if ne $t.Values.tls.mode "cert-manager" }}{{ $phase = $phase | default (regexFind "pre-upgrade" $phases) }}{{ end -}}
{{- if and $phase (not (include "tenure.hookAccounts" $t)) -}}
is a {{ $phase }} hook, so its sidecar could wait for a certificate and permissions that do not exist yet.
{{- if eq $t.Values.tls.mode "cert-manager" }}
cert-manager issues the certificate only during the installation, so run the Job later, with this annotation:

{{ eq $phase "PreSync" | ternary "argocd.argoproj.io/hook: Sync" "helm.sh/hook: post-install,pre-upgrade" }}
{{- else }}
To create them earlier, set this under `{{ $t.Chart.Name }}.workloads`:

migration: { hook: true }
{{- end -}}
{{- end -}}
{{- end -}}
