{{- /*
Delays an upgrade from build cf04f66 of 0.1.0 if its pods have only just started. They use no Lease, so new pods can
find them only through DNS. A cached answer that lacks them would let a new pod bootstrap a second group. CoreDNS caches
answers for 30 s by default.

The StatefulSet's status changes whenever a pod is replaced. Two minutes leave a margin for the clock of Helm's machine.
*/ -}}
{{- if and .Release.IsUpgrade .Chart.IsRoot -}}
{{- $name := include "tenure.fullname" . -}}
{{- $set := lookup "apps/v1" "StatefulSet" (include "tenure.namespace" .) $name -}}
{{- $isFirstChart := eq (dig "metadata" "labels" "helm.sh/chart" "" $set) "tenure-0.1.0" -}}
{{- /* The other build of 0.1.0 does not set this variable. */ -}}
{{- $isFirstBuild := and $isFirstChart (contains "TENURE_REPLICAS" (toJson $set.spec)) -}}
{{- $recently := dateInZone "2006-01-02T15:04:05Z" (now | dateModify "-2m") "UTC" -}}
{{- $hasChanged := false -}}
{{- range dig "metadata" "managedFields" list $set -}}
{{- if and (eq (get . "subresource") "status") (gt (get . "time") $recently) }}{{ $hasChanged = true }}{{ end -}}
{{- end -}}
{{- if and $isFirstBuild $hasChanged -}}
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "tenure.hookMetadata" (list . (printf "%s-dns-wait" $name) -1003 "before-hook-creation,hook-succeeded") | nindent 2 }}
spec:
  # A later attempt may no longer include this hook, so Helm would never delete a Job that cannot start.
  activeDeadlineSeconds: 240
  ttlSecondsAfterFinished: 120
  template:
    metadata:
      {{- include "tenure.jobMetadata" . | nindent 6 }}
    spec:
      restartPolicy: OnFailure
      automountServiceAccountToken: false
      {{- include "tenure.jobPlace" . | nindent 6 }}
      containers:
        - name: wait
          {{- include "tenure.ownContainer" . | nindent 10 }}
          command:
            - node
            - --eval
            - console.log("waiting 30 s until every DNS cache lists the pods of 0.1.0"); setTimeout(() => {}, 30000);
{{- end -}}
{{- end -}}
