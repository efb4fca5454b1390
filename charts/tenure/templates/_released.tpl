{{/*
Compatibility with the releases, values and templates of earlier chart versions. `tenure.accept` migrates the values
once per rendering, before anything reads them, so that the rest of the chart handles only current values.
*/}}

{{/*
Values that were removed or restricted since 0.1.0. `default` applies if the value is missing, `schema` extends the
accepted input, and `instead` is the note that NOTES.txt prints if the value is set. scripts/docs/chart.ts reads this table.
*/}}
{{- define "tenure.otherValues" -}}
sidecar.gate: { default: true, instead: the application now always waits until its pod has joined the group }
storage.persistent: { default: false, instead: "volumes are no longer needed, but the release keeps its claims because they are immutable" }
storage.size: { default: 64Mi }
storage.storageClassName: { default: "" }
storage.accessModes: { default: [ReadWriteOnce] }
storage.whenDeleted: { default: Retain }
tls.mode: { default: chart, schema: { enum: [chart, cert-manager, secret, none, auto] } }
tls.chart.validityDays: { default: 1095, instead: a CronJob renews the certificates twice a year }
workload.serviceAccountName: { default: "", instead: use serviceAccount.name instead }
{{- end -}}

{{/*
Takes the chart context. Stores the notes for NOTES.txt in .Values.accepted, which the schema forbids users to set.
*/}}
{{- define "tenure.accept" -}}
{{- if not (hasKey .Values "accepted") -}}
{{- $notes := list -}}
{{- $hasLegacyValues := hasKey (.Values.sidecar | default dict) "gate" -}}
{{- include "tenure.applyDefaults" . -}}
{{- range $path, $row := include "tenure.otherValues" . | fromYaml -}}
{{- $value := $.Values -}}
{{- range splitList "." $path }}{{ $value = get $value . }}{{ end -}}
{{- if and $row.instead (ne (toString $value) (toString $row.default)) -}}
{{- $notes = append $notes (printf "%s: %s" $path $row.instead) -}}
{{- end -}}
{{- end -}}
{{- if hasPrefix "0.1." (.Values.image.tag | toString) -}}
{{- $notes = append $notes (printf "image.tag: the pods run %s, but this chart is for %s" .Values.image.tag .Chart.AppVersion) -}}
{{- end -}}
{{- $_ := set .Values "accepted" $notes -}}
{{- with .Values.workload.serviceAccountName -}}
{{- $_ := set $.Values.serviceAccount "name" ($.Values.serviceAccount.name | default .) -}}
{{- end -}}
{{- /* The values come from 0.1.0, whose NetworkPolicy restricted only the peer port. */ -}}
{{- if $hasLegacyValues }}{{ $_ := set .Values.networkPolicy "openOtherPorts" true }}{{ end -}}
{{- /* This alert was removed, because a group recovers from quorum loss automatically. */ -}}
{{- with ((.Values.monitoring).prometheusRule).alerts }}{{ $_ := unset . "TenureRescueNeeded" }}{{ end -}}
{{- if and .Release.IsUpgrade .Chart.IsRoot }}{{ include "tenure.keep" . }}{{ end -}}
{{- if eq .Values.tls.mode "auto" }}{{ $_ := set .Values.tls "mode" (include "tenure.tlsMode" .) }}{{ end -}}
{{- end -}}
{{- end -}}

{{/*
Preserves the names and volumes of an existing release. 0.1.0 used the base name `app-tenure` where this chart uses
`app`, and a rename would run both sets of pods side by side. Without access to a cluster, as in `helm template`, the
user must set fullnameOverride and storage.
*/}}
{{- define "tenure.keep" -}}
{{- $name := .Values.nameOverride | default .Chart.Name -}}
{{- $old := printf "%s-%s" .Release.Name $name | trunc 46 | trimSuffix "-" -}}
{{- if not (or .Values.fullnameOverride (contains $name .Release.Name)) -}}
{{- $found := lookup "apps/v1" "StatefulSet" (include "tenure.namespace" .) $old -}}
{{- if not $found }}{{ $found = lookup "v1" "Service" (include "tenure.namespace" .) (printf "%s-peers" $old) }}{{ end -}}
{{- /* The object could belong to a different release that is named `app-tenure`. */ -}}
{{- if eq .Release.Name (dig "metadata" "annotations" "meta.helm.sh/release-name" "" $found) -}}
{{- $_ := set .Values "fullnameOverride" $old -}}
{{- end -}}
{{- end -}}
{{- $set := lookup "apps/v1" "StatefulSet" (include "tenure.namespace" .) (include "tenure.fullname" .) -}}
{{- range dig "spec" "volumeClaimTemplates" list $set -}}
{{- if eq .metadata.name "tenure-data" -}}
{{- $_ := set $.Values.storage "persistent" true -}}
{{- $_ := set $.Values.storage "size" .spec.resources.requests.storage -}}
{{- $_ := set $.Values.storage "accessModes" .spec.accessModes -}}
{{- $_ := set $.Values.storage "storageClassName" .spec.storageClassName -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/*
Resolves the mode `auto`. An existing group keeps its certificate source, and a new group prefers cert-manager.
*/}}
{{- define "tenure.tlsMode" -}}
{{- $name := printf "%s-peers" (include "tenure.fullname" .) -}}
{{- if ne .Values.tls.mode "auto" -}}
{{- .Values.tls.mode -}}
{{- else if not (.Capabilities.APIVersions.Has "cert-manager.io/v1") -}}
chart
{{- else if and .Release.IsUpgrade (not (lookup "cert-manager.io/v1" "Certificate" (include "tenure.namespace" .) $name)) -}}
chart
{{- else -}}
cert-manager
{{- end -}}
{{- end -}}

{{/*
In 0.1.0, the peer Secret was part of the release. Helm deletes objects that a release no longer contains, even while
pods need them. The Secret is therefore rendered one last time, unchanged, with the annotation that makes Helm keep it.
*/}}
{{- define "tenure.releasedSecret" -}}
{{- if .Release.IsUpgrade -}}
{{- $secret := lookup "v1" "Secret" (include "tenure.namespace" .) (include "tenure.tlsSecretName" .) -}}
{{- $annotations := dig "metadata" "annotations" dict $secret -}}
{{- if and (eq .Release.Name (dig "meta.helm.sh/release-name" "" $annotations)) (not (hasKey $annotations "helm.sh/resource-policy")) }}
---
apiVersion: v1
kind: Secret
metadata:
  {{- include "tenure.metadata" (list . $secret.metadata.name) | nindent 2 }}
  annotations:
    helm.sh/resource-policy: keep
type: {{ $secret.type }}
data:
  {{- toYaml $secret.data | nindent 2 }}
{{- end -}}
{{- end -}}
{{- end -}}

{{/*
The value for a StatefulSet's `volumeClaimTemplates:`, which is immutable. Empty unless storage.persistent is true.
*/}}
{{- define "tenure.volumeClaimTemplates" -}}
{{- $t := (.Subcharts).tenure | default . -}}
{{- include "tenure.accept" $t -}}
{{- with $t.Values.storage -}}
{{- if .persistent -}}
- metadata:
    name: tenure-data
  spec:
    accessModes: {{ toJson .accessModes }}
    {{- with .storageClassName }}
    storageClassName: {{ . | quote }}
    {{- end }}
    resources: { requests: { storage: {{ .size }} } }
{{- end -}}
{{- end -}}
{{- end -}}

{{/* The additional fields of a StatefulSet with persistent volumes. */}}
{{- define "tenure.claims" -}}
{{- with include "tenure.volumeClaimTemplates" . -}}
volumeClaimTemplates:
  {{- . | nindent 2 }}
{{- if semverCompare ">=1.27.0-0" $.Capabilities.KubeVersion.Version }}
persistentVolumeClaimRetentionPolicy: { whenDeleted: {{ $.Values.storage.whenDeleted }}, whenScaled: Retain }
{{- end -}}
{{- end -}}
{{- end -}}

{{/*
Whether to bind the Role to the `default` service account, because parent charts written for 0.1.0 name no account. Such
a chart has no leader Service or label, so `default` never receives permission to modify pods this way.
*/}}
{{- define "tenure.bindsDefault" -}}
{{- if not (or .Values.serviceAccount.sidecarOnly .Values.inject (include "tenure.runsWorkload" .) .Values.serviceAccount.name (include "tenure.leaderServicePorts" .) (include "tenure.marksLeader" .)) }}true{{ end -}}
{{- end -}}

{{/* Templates of 0.1.0 that parent charts may still include. */}}
{{- define "tenure.chartCertificate" -}}
{{- include "tenure.certificateJob" . -}}
{{- end -}}
{{- define "tenure.tlsCaSecretName" -}}
{{- printf "%s-peers-ca" (include "tenure.fullname" .) -}}
{{- end -}}
