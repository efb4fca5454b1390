{{/*
Helm runs a parent chart's pre-install and pre-upgrade hooks before it applies the release, so the sidecar's permissions
and certificate may not exist yet. The hooks here provide both, and run before those of the parent chart.

They have names of their own, because Helm deletes a hook's object before it creates it again. They lead to the same
Lease and Secret as the release: a hook's pod joins the group if one is running, and otherwise holds the group lease
until it completes. Only the headless Service may be missing, and then there is no group to discover.
*/}}

{{/* The accounts of the entries of `workloads` that have `hook`, separated by spaces. Takes the chart context. */}}
{{- define "tenure.hookAccounts" -}}
{{- $accounts := list -}}
{{- range $name, $entry := .Values.workloads -}}
{{- if ($entry | default dict).hook }}{{ $accounts = append $accounts (include "tenure.workloadAccount" (list $ $name)) }}{{ end -}}
{{- end -}}
{{- join " " $accounts -}}
{{- end -}}

{{/*
A hook can survive an uninstall, so it has the label that the removal command selects. Takes a list: the chart context,
the object name, the hook's weight and its deletion policy.
*/}}
{{- define "tenure.hookMetadata" -}}
{{ include "tenure.labeledMetadata" (list (first .) (index . 1) (include "tenure.selectorLabels" (first .) | fromYaml)) }}
annotations:
  helm.sh/hook: pre-install,pre-upgrade
  helm.sh/hook-weight: {{ index . 2 | quote }}
  helm.sh/hook-delete-policy: {{ index . 3 }}
{{- end -}}

{{/* A service account with a Role. Takes a dict: root, name, rules, policy, and the further accounts to bind. */}}
{{- define "tenure.hookRights" -}}
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "tenure.hookMetadata" (list .root .name -1002 .policy) | nindent 2 }}
{{- if .root.Values.serviceAccount.sidecarOnly }}
automountServiceAccountToken: false
{{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- include "tenure.hookMetadata" (list .root .name -1002 .policy) | nindent 2 }}
{{ .rules }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  {{- include "tenure.hookMetadata" (list .root .name -1001 .policy) | nindent 2 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ .name | quote }} }
subjects:
  {{- range prepend .accounts .name | uniq }}
  - { kind: ServiceAccount, name: {{ . | quote }}, namespace: {{ include "tenure.namespace" $.root | quote }} }
  {{- end }}
{{- end -}}

{{/* Creates the Secret, or leaves it unchanged if it is valid. */}}
{{- define "tenure.hookCertificate" -}}
{{- $name := printf "%s-hook-certs" (include "tenure.fullname" .) -}}
{{- $policy := "before-hook-creation,hook-succeeded" -}}
{{ include "tenure.hookRights" (dict "root" . "name" $name "rules" (include "tenure.certificateRules" .) "policy" $policy "accounts" list) }}
{{- if .Values.networkPolicy.egress.enabled }}
---
{{ include "tenure.certificateEgress" (list . (include "tenure.hookMetadata" (list . $name -1002 $policy))) }}
{{- end }}
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- $metadata := include "tenure.hookMetadata" (list . $name -1000 $policy) | fromYaml }}
  {{- /* In committed manifests, a hook is an ordinary Job, which Flux must replace. */}}
  {{- $_ := set $metadata.annotations "kustomize.toolkit.fluxcd.io/force" "enabled" }}
  {{- include "tenure.certificateMetadata" (list . (toYaml $metadata)) | nindent 2 }}
spec:
  template:
    metadata:
      {{- include "tenure.certificateMetadata" (list . (include "tenure.jobMetadata" .)) | nindent 6 }}
    spec:
      {{- set (include "tenure.certificatePod" (list .) | fromYaml) "serviceAccountName" $name | toYaml | nindent 6 }}
{{- end -}}
