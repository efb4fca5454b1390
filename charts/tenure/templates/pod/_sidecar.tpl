{{/*
The sidecar container, for the pods of this chart and of parent charts. It runs with least privilege: its service
account token is mounted in no other container, it has no capabilities, and only its data volume is writable.
*/}}

{{/*
Include under `initContainers:`. A native sidecar delays the application's start until it is ready, and stops last.
*/}}
{{- define "tenure.sidecar" -}}
{{- $t := (.Subcharts).tenure | default . -}}
{{- if not $t.Values.sidecar.native -}}
{{- fail "sidecar.native is false: include tenure.plainSidecar under containers instead of tenure.sidecar under initContainers" -}}
{{- end -}}
{{- include "tenure.container" $t }}
  restartPolicy: Always
{{- end -}}

{{/*
Include under `containers:` if the cluster has no native sidecars. It starts and stops together with the application.
*/}}
{{- define "tenure.plainSidecar" -}}
{{- $t := (.Subcharts).tenure | default . -}}
{{- if $t.Values.sidecar.native -}}
{{- fail "sidecar.native is true: include tenure.sidecar under initContainers instead of tenure.plainSidecar under containers" -}}
{{- end -}}
{{- include "tenure.container" $t }}
{{- end -}}

{{- define "tenure.container" -}}
{{- include "tenure.validate" . -}}
{{- $native := .Values.sidecar.native -}}
{{- $ports := .Values.sidecar.ports -}}
- name: tenure
  {{- include "tenure.ownContainer" . | nindent 2 }}
  env:
    - name: TENURE_NAME
      valueFrom: { fieldRef: { fieldPath: metadata.name } }
    - name: TENURE_POD_UID
      valueFrom: { fieldRef: { fieldPath: metadata.uid } }
    - name: TENURE_PEER_HOST
      valueFrom: { fieldRef: { fieldPath: status.podIP } }
    - { name: TENURE_GROUP, value: {{ include "tenure.fullname" . | quote }} }
    - { name: TENURE_SERVICE, value: {{ include "tenure.serviceDomain" . | quote }} }
    {{- if include "tenure.leaderServicePorts" . }}
    - { name: TENURE_LEADER_SERVICE, value: {{ include "tenure.fullname" . }}-leader }
    {{- end }}
    - { name: TENURE_DATA_DIR, value: /var/lib/tenure }
    - { name: TENURE_LEASE_DURATION, value: {{ include "tenure.leaseDuration" . | quote }} }
    {{- with .Values.lease.heartbeatInterval }}
    - { name: TENURE_HEARTBEAT_INTERVAL, value: {{ . | quote }} }
    {{- end }}
    {{- /* Converted first, because `with` would skip the number 0. */}}
    {{- with .Values.lease.applicationTimeout | toString }}
    - { name: TENURE_APPLICATION_TIMEOUT, value: {{ . | quote }} }
    {{- end }}
    {{- with .Values.lease.renewalTimeout | toString }}
    - { name: TENURE_RENEWAL_TIMEOUT, value: {{ . | quote }} }
    {{- end }}
    {{- if ne (.Values.locks.max | int) 16384 }}
    - { name: TENURE_MAX_LOCKS, value: {{ .Values.locks.max | int | quote }} }
    {{- end }}
    {{- if ne (.Values.lease.maxStretch | int) 4 }}
    - { name: TENURE_MAX_LEASE_STRETCH, value: {{ .Values.lease.maxStretch | quote }} }
    {{- end }}
    {{- if not .Values.lease.fastRecovery }}
    - { name: TENURE_FAST_RECOVERY, value: "false" }
    {{- end }}
    {{- with .Values.lease.groupDuration }}
    - { name: TENURE_GROUP_LEASE_DURATION, value: {{ . | quote }} }
    {{- end }}
    - { name: TENURE_CLOCK_DRIFT, value: {{ .Values.lease.clockDrift | quote }} }
    {{- if $native }}
    - { name: TENURE_SIGTERM, value: handover } # the application has already stopped at SIGTERM
    {{- else }}
    - { name: TENURE_SIGTERM, value: drain }
    {{- end }}
    {{- with include "tenure.drainTimeout" . }}
    {{- /* Server-side apply rejects a repeated variable. */}}
    {{- if not (contains `"name":"TENURE_DRAIN_TIMEOUT"` (toJson $.Values.sidecar.env)) }}
    - { name: TENURE_DRAIN_TIMEOUT, value: {{ . | quote }} }
    {{- end }}
    {{- end }}
    - { name: TENURE_PEER_PORT, value: {{ $ports.peer | quote }} }
    - { name: TENURE_HTTP_PORT, value: {{ $ports.lock | quote }} }
    - { name: TENURE_OPS_PORT, value: {{ $ports.ops | quote }} }
    {{- if eq .Values.tls.mode "none" }}
    - { name: TENURE_INSECURE_PEERS, value: "true" }
    {{- else }}
    - { name: TENURE_TLS_DIR, value: /etc/tenure/tls }
    {{- end }}
    - { name: TENURE_LOG_LEVEL, value: {{ .Values.sidecar.logLevel }} }
    {{- with print (include "tenure.labelVariables" .) (include "tenure.leaderVariables" .) }}
    {{- trim . | nindent 4 }}
    {{- end }}
    {{- with .Values.sidecar.env }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  ports:
    - { name: peer, containerPort: {{ $ports.peer }} }
    - { name: ops, containerPort: {{ $ports.ops }} }
  # With a native sidecar, the application starts once the pod has joined the group, or found that it is lost.
  # Each failed probe causes a warning event, so the request waits for readiness instead of failing immediately.
  startupProbe:
    httpGet: { path: "/readyz?wait&recovering", port: ops }
    initialDelaySeconds: 1
    periodSeconds: 1
    timeoutSeconds: 10
    failureThreshold: {{ .Values.sidecar.startupSeconds }}
    terminationGracePeriodSeconds: 10
  # The threshold exceeds the lease duration, so that the lease of a hung sidecar expires before the kubelet kills it.
  # A hung sidecar ignores SIGTERM, so both probes replace the pod's grace period, which is meant for the application.
  # They do not shorten a drain, because the kubelet stops them when the pod is deleted.
  livenessProbe:
    httpGet: { path: /healthz, port: ops }
    periodSeconds: 10
    timeoutSeconds: 5
    failureThreshold: {{ max 3 (add (divf (include "tenure.leaseMs" . | float64) 10000 | ceil) 1) }}
    terminationGracePeriodSeconds: 10
  readinessProbe:
    httpGet: { path: "/readyz?recovering", port: ops }
    periodSeconds: 5
    timeoutSeconds: 3
  volumeMounts:
    - { name: tenure-data, mountPath: /var/lib/tenure }
    - { name: tenure-token, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true }
    {{- if ne .Values.tls.mode "none" }}
    - { name: tenure-tls, mountPath: /etc/tenure/tls, readOnly: true }
    {{- end }}
{{- end -}}

{{/* Include under `volumes:`. */}}
{{- define "tenure.volumes" -}}
{{- $t := (.Subcharts).tenure | default . -}}
- name: tenure-data
  emptyDir: { sizeLimit: 64Mi }
- name: tenure-token
  projected:
    sources:
      {{- with $t.Values.serviceAccount.tokenSecret }}
      - secret: { name: {{ . | quote }}, items: [{ key: token, path: token }] }
      {{- else }}
      {{- /* The API server extends a token to a year only for this value, which every plain pod requests. */}}
      - serviceAccountToken: { path: token, expirationSeconds: 3607 }
      {{- end }}
      - configMap: { name: kube-root-ca.crt, items: [{ key: ca.crt, path: ca.crt }] }
      - downwardAPI:
          items:
            - { path: namespace, fieldRef: { fieldPath: metadata.namespace } }
            - { path: eligible, fieldRef: { fieldPath: "metadata.labels['tenure/eligible']" } }
            - { path: promoted, fieldRef: { fieldPath: "metadata.labels['tenure/promoted']" } }
{{- if ne $t.Values.tls.mode "none" }}
- name: tenure-tls
  secret: { secretName: {{ include "tenure.tlsSecretName" $t | quote }} }
{{- end }}
{{- end -}}
