{{- include "tenure.accept" . -}}
{{- if .Values.tests.enabled -}}
{{- $name := printf "%s-test-holder" (include "tenure.fullname" .) -}}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "tenure.metadata" (list . $name) | nindent 2 }}
  annotations:
    helm.sh/hook: test
    helm.sh/hook-weight: "-1"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    kustomize.toolkit.fluxcd.io/substitute: disabled # Flux cannot parse the template strings
data:
  holder.mjs: |
    {{- .Files.Get "scripts/holder.mjs" | nindent 4 }}
{{- if .Values.networkPolicy.egress.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "tenure.metadata" (list . $name) | nindent 2 }}
  annotations:
    helm.sh/hook: test
    helm.sh/hook-weight: "-1"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  podSelector:
    matchLabels:
      tenure/test: {{ include "tenure.fullname" . | quote }}
  policyTypes: [Egress]
  egress:
    {{- include "tenure.testEgress" . | nindent 4 }}
{{- end }}
---
apiVersion: v1
kind: Pod
metadata:
  {{- /* The NetworkPolicy allows pods with this label to reach the operations port. */}}
  {{- $labels := set (include "tenure.jobLabels" . | fromYaml) "tenure/test" (include "tenure.fullname" .) }}
  {{- include "tenure.labeledMetadata" (list . $name $labels) | nindent 2 }}
  annotations:
    {{- /* With hook-succeeded, Helm 3 would delete the pod before reading its logs. */}}
    {{- $policy := semverCompare ">=4.0.0-0" .Capabilities.HelmVersion.Version | ternary "before-hook-creation,hook-succeeded" "before-hook-creation" }}
    {{- merge (dict "helm.sh/hook" "test" "helm.sh/hook-delete-policy" $policy) .Values.jobs.podAnnotations | toYaml | nindent 4 }}
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  {{- include "tenure.jobPlace" . | nindent 2 }}
  containers:
    - name: holder
      {{- include "tenure.ownContainer" . | nindent 6 }}
      command: [node, /opt/test/holder.mjs]
      env:
        - { name: SERVICE, value: {{ include "tenure.serviceDomain" . | quote }} }
        - { name: PORT, value: {{ .Values.sidecar.ports.ops | quote }} }
        - { name: DEADLINE_SECONDS, value: {{ .Values.tests.deadlineSeconds | quote }} }
      volumeMounts:
        - { name: script, mountPath: /opt/test, readOnly: true }
  volumes:
    - name: script
      configMap: { name: {{ $name }} }
{{- end }}
