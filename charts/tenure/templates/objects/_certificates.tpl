{{/*
Peer certificates. A peer accepts a certificate that names the headless Service and, through a wildcard, its pods, and
that is valid for both server and client authentication. The certificates are not part of the Helm release, so a
rollback cannot restore an old one.
*/}}

{{- define "tenure.tlsSecretName" -}}
{{- $t := (.Subcharts).tenure | default . -}}
{{- $t.Values.tls.secretName | default (printf "%s-peers-tls" (include "tenure.fullname" $t)) -}}
{{- end -}}

{{/* Selects the certificate jobs and their pods, for the egress policy and for troubleshooting. */}}
{{- define "tenure.certificateSelector" -}}
{{ dict "tenure/certificates" (include "tenure.fullname" .) | toYaml }}
{{- end -}}

{{/* Adds that label to metadata. Takes a list: the chart context and the metadata as YAML. */}}
{{- define "tenure.certificateMetadata" -}}
{{- merge (last . | fromYaml) (dict "labels" (include "tenure.certificateSelector" (first .) | fromYaml)) | toYaml -}}
{{- end -}}

{{/*
The pod spec of the Job and the CronJob. Takes a list: the chart context, followed by additional program arguments.
*/}}
{{- define "tenure.certificatePod" -}}
{{- $t := index . 0 -}}
restartPolicy: OnFailure
serviceAccountName: {{ include "tenure.fullname" $t }}-certs
automountServiceAccountToken: false
{{ include "tenure.jobPlace" $t }}
containers:
  - name: certificates
    {{- include "tenure.ownContainer" $t | nindent 4 }}
    command: [node, /app/dist/make-certificates.js]
    args:
      - --secret={{ include "tenure.tlsSecretName" $t }}
      - --service={{ include "tenure.serviceDomain" $t }}
      {{- range rest . }}
      - {{ . }}
      {{- end }}
    # Shows the program's error in `kubectl describe`.
    terminationMessagePolicy: FallbackToLogsOnError
    volumeMounts:
      - { name: token, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true }
volumes:
  - name: token
    projected:
      sources:
        - serviceAccountToken: { path: token, expirationSeconds: 3607 }
        - configMap: { name: kube-root-ca.crt, items: [{ key: ca.crt, path: ca.crt }] }
        - downwardAPI: { items: [{ path: namespace, fieldRef: { fieldPath: metadata.namespace } }] }
{{- end -}}

{{- define "tenure.certificateRules" -}}
rules:
  # RBAC cannot restrict `create` to a resource name.
  - { apiGroups: [""], resources: [secrets], verbs: [create] }
  - { apiGroups: [""], resources: [secrets], resourceNames: [{{ include "tenure.tlsSecretName" . | quote }}], verbs: [get, patch] }
{{- end -}}

{{/*
The Job creates the Secret if it does not exist. A Job is immutable, so its name includes a hash of its pod template.
The CronJob rotates the certificate and its CA twice a year, on a day that depends on the release.
*/}}
{{- define "tenure.certificateJob" -}}
{{- $name := printf "%s-certs" (include "tenure.fullname" .) -}}
{{- $jobMetadata := include "tenure.certificateMetadata" (list . (include "tenure.jobMetadata" .)) -}}
{{- $pod := include "tenure.certificatePod" (list .) -}}
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "tenure.metadata" (list . $name) | nindent 2 }}
automountServiceAccountToken: false
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- include "tenure.metadata" (list . $name) | nindent 2 }}
{{ include "tenure.certificateRules" . }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  {{- include "tenure.metadata" (list . $name) | nindent 2 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }} }
subjects:
  - { kind: ServiceAccount, name: {{ $name }}, namespace: {{ include "tenure.namespace" . | quote }} }
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- $hash := printf "%s\n%s" $jobMetadata $pod | sha256sum | trunc 8 }}
  {{- include "tenure.labeledMetadata" (list . (printf "%s-%s" $name $hash) (include "tenure.certificateSelector" . | fromYaml)) | nindent 2 }}
  annotations:
    # Unless Argo CD prunes, the Job of the previous version remains.
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    # An overlay can change the pod template without changing the name.
    kustomize.toolkit.fluxcd.io/force: enabled
spec:
  # Every pod waits for this Job, so it retries for days. By default, it would give up within minutes and delete its pod,
  # together with the error.
  backoffLimit: 1000
  template:
    metadata:
      {{- $jobMetadata | nindent 6 }}
    spec:
      {{- $pod | nindent 6 }}
---
apiVersion: batch/v1
kind: CronJob
metadata:
  {{- include "tenure.metadata" (list . $name) | nindent 2 }}
spec:
  schedule: "0 3 {{ add1 (mod (adler32sum (printf "%s/%s" (include "tenure.namespace" .) $name)) 28) }} 1,7 *"
  concurrencyPolicy: Forbid
  successfulJobsHistoryLimit: 1
  failedJobsHistoryLimit: 1
  jobTemplate:
    spec:
      template:
        metadata:
          {{- $jobMetadata | nindent 10 }}
        spec:
          {{- include "tenure.certificatePod" (list . "--rotate") | nindent 10 }}
{{- end -}}

{{- define "tenure.dnsNames" -}}
{{- $domain := include "tenure.serviceDomain" . -}}
- {{ $domain | quote }}
- {{ printf "*.%s" $domain | quote }}
{{- end -}}

{{/*
Creates a dedicated CA unless an issuer is configured. The CA keeps its key when its certificate is renewed, so that
peer certificates issued before and after the renewal are trusted alike.
*/}}
{{- define "tenure.certManagerCertificate" -}}
{{- $name := include "tenure.fullname" . -}}
{{- $issuer := .Values.tls.certManager.issuerRef -}}
{{- if not $issuer.name -}}
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  {{- include "tenure.metadata" (list . (printf "%s-peers-root" $name)) | nindent 2 }}
spec:
  selfSigned: {}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  {{- include "tenure.metadata" (list . (printf "%s-peers-issuer" $name)) | nindent 2 }}
spec:
  isCA: true
  commonName: tenure peers CA
  secretName: {{ $name }}-peers-issuer
  duration: 87600h
  renewBefore: 8760h
  privateKey: { algorithm: ECDSA, size: 256, rotationPolicy: Never }
  usages: [cert sign, crl sign]
  issuerRef: { name: {{ $name }}-peers-root, kind: Issuer, group: cert-manager.io }
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  {{- include "tenure.metadata" (list . (printf "%s-peers" $name)) | nindent 2 }}
spec:
  ca: { secretName: {{ $name }}-peers-issuer }
---
{{- end }}
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  {{- include "tenure.metadata" (list . (printf "%s-peers" $name)) | nindent 2 }}
spec:
  secretName: {{ include "tenure.tlsSecretName" . | quote }}
  # Flagger would give the serving pods a copy of the Secret, which misses a renewal.
  secretTemplate:
    annotations: { flagger.app/config-tracking: disabled }
  duration: {{ .Values.tls.certManager.duration }}
  renewBefore: {{ .Values.tls.certManager.renewBefore }}
  dnsNames:
    {{- include "tenure.dnsNames" . | nindent 4 }}
  usages: [digital signature, server auth, client auth]
  privateKey: { algorithm: ECDSA, size: 256, rotationPolicy: Always }
  issuerRef:
    name: {{ $issuer.name | default (printf "%s-peers" $name) | quote }}
    kind: {{ $issuer.kind | default "Issuer" }}
    group: {{ $issuer.group | default "cert-manager.io" }}
{{- end -}}
