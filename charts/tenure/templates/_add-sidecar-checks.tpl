{{/*
The checks of tenure.addSidecar. A check prints its complaint, or nothing, and the complaint ends with a remedy that the
user can paste. Unless stated otherwise, a check takes a list: the chart context, a workload, and the manifests that
may contain its service account.
*/}}

{{/* Takes the arguments of tenure.addSidecar, and fails by itself. */}}
{{- define "tenure.checkArguments" -}}
{{- if not (and (kindIs "slice" .) (has (len .) (list 3 4))) -}}
  {{- fail (include "tenure.argumentsMessage" .) -}}
{{- end -}}
{{- $t := ((first .).Subcharts).tenure | default (first .) -}}
{{- if not (and $t.Files ($t.Files.Get "files/defaults.yaml")) -}}
  {{- fail (include "tenure.contextMessage" .) -}}
{{- end -}}
{{- end -}}

{{- define "tenure.argumentsMessage" -}}
tenure.addSidecar takes a list of the context, the manifests, and the rendered file of the pods' service account.
If your chart has no such file, pass an empty string:

{{ `{{ include "tenure.addSidecar" (list . (include "NAME" .) "") }}` }}
{{- end -}}

{{- define "tenure.contextMessage" -}}
tenure.addSidecar found no dependency named tenure in its first argument.
Pass the root context, or if the dependency has an alias, the dependency's context:

{{ `{{ include "tenure.addSidecar" (list .Subcharts.ALIAS (include "NAME" .) $account) }}` }}
{{- end -}}

{{/*
Takes the manifests, and fails if they run pods but none would get the sidecar. Manifests without pods pass, because a
value may have turned the workload off.
*/}}
{{- define "tenure.checkKinds" -}}
{{- $unsupported := list "Rollout" "Job" "CronJob" "Pod" "ReplicaSet" "DeploymentConfig" "List" -}}
{{- $found := "" -}}
{{- $passes := false -}}
{{- range include "tenure.documents" . | fromJsonArray -}}
  {{- $object := fromYaml . -}}
  {{- if has $object.kind $unsupported }}{{ $found = $object.kind }}{{ end -}}
  {{- /* Invalid YAML may be a workload, and Helm's own error is then the useful one. */ -}}
  {{- if or (include "tenure.takesSidecar" $object) $object.Error }}{{ $passes = true }}{{ end -}}
{{- end -}}
{{- if and $found (not $passes) }}{{ fail (include "tenure.kindMessage" $found) }}{{ end -}}
{{- end -}}

{{- define "tenure.kindMessage" -}}
tenure.addSidecar needs a Deployment, StatefulSet or DaemonSet, but found only a {{ . }}.
If it needs no sidecar, move it out of the `define`. Otherwise, see "Separate templates" in the README of tenure's chart.
{{- end -}}

{{/* Fails with the first complaint about a workload. */}}
{{- define "tenure.checkWorkload" -}}
{{- $workload := index . 1 -}}
{{- range $check := list "RenderedOnce" "HostNetwork" "Namespace" "NamedAccount" "DefaultAccount" "HookAccount" "KeptAccount" -}}
  {{- with include (print "tenure.check" $check) $ -}}
    {{- fail (printf "%s %v %s" $workload.kind $workload.metadata.name .) -}}
  {{- end -}}
{{- end -}}
{{- end -}}

{{/*
Helm keeps one of two `define`s with the same name, so an upgrade would delete the other file's workload. The record is
in the context, because a change to the values would alter their checksums.
*/}}
{{- define "tenure.checkRenderedOnce" -}}
{{- $t := first . -}}
{{- $key := list (index . 1).kind (index . 1).metadata.name | join "/" -}}
{{- $rendered := $t.RenderedWorkloads | default list -}}
{{- $_ := set $t "RenderedWorkloads" (append $rendered $key) -}}
{{- if has $key $rendered -}}
is rendered twice. Give the `define` in each file a name of its own.
For a checksum, include the `define` instead of its file:

{{ `{{ include "NAME" . | sha256sum }}` }}
{{- end -}}
{{- end -}}

{{- define "tenure.checkHostNetwork" -}}
{{- if (index . 1).spec.template.spec.hostNetwork -}}
uses hostNetwork, which would open the lock API to the whole node.
Add the sidecar to another workload, or set this in the pod:

hostNetwork: false
{{- end -}}
{{- end -}}

{{- define "tenure.checkNamespace" -}}
{{- $t := first . -}}
{{- $namespace := (index . 1).metadata.namespace | default $t.Release.Namespace | toString -}}
{{- if ne $namespace (include "tenure.namespace" $t) -}}
is in the namespace {{ $namespace }}, but its group is in {{ include "tenure.namespace" $t }}.
Set this value under `{{ $t.Chart.Name }}`:

namespaceOverride: {{ quote $namespace }}
{{- end -}}
{{- end -}}

{{/* With the separate templates, the value selects the pods' account. Ignoring it would change their identity. */}}
{{- define "tenure.checkNamedAccount" -}}
{{- $t := first . -}}
{{- $account := include "tenure.podAccount" (index . 1) -}}
{{- $isListed := has $account (include "tenure.accounts" $t | splitList " ") -}}
{{- if and $t.Values.serviceAccount.name (not $isListed) -}}
uses the service account {{ $account }}, but {{ $t.Chart.Name }}.serviceAccount.name is {{ $t.Values.serviceAccount.name }}.
Remove that value, or set this in the pod:

serviceAccountName: {{ quote $t.Values.serviceAccount.name }}
{{- end -}}
{{- end -}}

{{- define "tenure.checkDefaultAccount" -}}
{{- $t := first . -}}
{{- if and (eq (include "tenure.podAccount" (index . 1)) "default") (ne $t.Values.serviceAccount.name "default") -}}
uses the service account `default`, so every pod that names no account could write the group's Lease.
To accept that, set {{ $t.Chart.Name }}.serviceAccount.name to `default`. Otherwise, enable your chart's own account,
or set this in the pod:

serviceAccountName: {{ printf `{{ include "tenure.serviceAccountName" %s | quote }}` (include "tenure.contextText" $t) }}
{{- end -}}
{{- end -}}

{{/* Helm replaces a hook in every upgrade, even with `keep`, which invalidates the tokens of the running pods. */}}
{{- define "tenure.checkHookAccount" -}}
{{- $t := first . -}}
{{- $account := include "tenure.accountObject" . | fromYaml -}}
{{- if and (include "tenure.isHook" $account) (not $t.Values.serviceAccount.tokenSecret) -}}
uses the service account {{ $account.metadata.name }}, which is a Helm hook.
Helm replaces a hook while the pods run, and the group then loses its leader. Remove the annotation helm.sh/hook,
or give the sidecar a token that never expires. For the token, set these values under `{{ $t.Chart.Name }}.serviceAccount`:

name: ""
tokenSecret: {{ include "tenure.fullname" $t }}-token

Then add this file to your chart's templates:

{{ printf `{{- with index .Subcharts %q }}` $t.Chart.Name }}
apiVersion: v1
kind: Secret
type: kubernetes.io/service-account-token
metadata:
  name: {{ `{{ .Values.serviceAccount.tokenSecret | quote }}` }}
  namespace: {{ `{{ include "tenure.namespace" . | quote }}` }}
  annotations:
    kubernetes.io/service-account.name: {{ `{{ include "tenure.serviceAccountName" . | quote }}` }}
    {{- include "tenure.keptAnnotations" $t | nindent 4 }}
{{ `{{- end }}` }}
{{- end -}}
{{- end -}}

{{/* The last pod needs its account to release the group during an uninstall. */}}
{{- define "tenure.checkKeptAccount" -}}
{{- $account := include "tenure.accountObject" . | fromYaml -}}
{{- $policy := get (($account.metadata).annotations | default dict) "helm.sh/resource-policy" | toString -}}
{{- if and $account (ne $policy "keep") (not (include "tenure.isHook" $account)) -}}
uses the service account {{ $account.metadata.name }}, which an uninstall would delete before the pods have stopped.
A reinstallation would then have no leader for minutes. Give the account these annotations, which most charts
take in the value serviceAccount.annotations:

{{ include "tenure.keptAnnotations" (first .) }}
{{- end -}}
{{- end -}}

{{/* The pods' ServiceAccount as YAML, or nothing if the manifests do not create it. */}}
{{- define "tenure.accountObject" -}}
{{- $name := include "tenure.podAccount" (index . 1) -}}
{{- range include "tenure.documents" (last .) | fromJsonArray -}}
  {{- $object := fromYaml . -}}
  {{- if and (eq (toString $object.kind) "ServiceAccount") (eq (toString ($object.metadata).name) $name) -}}
    {{- . -}}
  {{- end -}}
{{- end -}}
{{- end -}}

{{/* Takes an object, which may be empty. */}}
{{- define "tenure.isHook" -}}
{{- if get ((.metadata).annotations | default dict) "helm.sh/hook" }}true{{ end -}}
{{- end -}}

{{/* The expression for this chart's context in a parent chart's template. Takes the chart context. */}}
{{- define "tenure.contextText" -}}
{{- eq .Chart.Name "tenure" | ternary "$" (printf "(index $.Subcharts %q)" .Chart.Name) -}}
{{- end -}}
