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
    - to:
        - podSelector:
            matchLabels:
              {{- include "tenure.selectorLabels" . | nindent 14 }}
      ports:
        - { protocol: TCP, port: {{ .Values.sidecar.ports.ops }} }
    {{- include "tenure.dnsEgress" . | nindent 4 }}
{{- end }}
---
apiVersion: v1
kind: Pod
metadata:
  {{- dict "name" $name "namespace" .Release.Namespace | toYaml | nindent 2 }}
  labels:
    {{- merge (include "tenure.jobLabels" . | fromYaml) (include "tenure.labels" . | fromYaml) | toYaml | nindent 4 }}
    # The NetworkPolicy allows pods with this label to reach the operations port.
    tenure/test: {{ include "tenure.fullname" . | quote }}
  annotations:
    {{- with .Values.jobs.podAnnotations }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
    helm.sh/hook: test
    {{- /* With hook-succeeded, Helm 3 would delete the pod before reading its logs. */}}
    helm.sh/hook-delete-policy: before-hook-creation{{ if semverCompare ">=4.0.0-0" .Capabilities.HelmVersion.Version }},hook-succeeded{{ end }}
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
