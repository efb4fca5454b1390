{{/*
The supporting objects of a group. This chart renders all of them, even as a dependency. A parent chart that disables
one can include its template with a different context.
*/}}

{{- define "tenure.headlessService" -}}
{{- $t := (.Subcharts).tenure | default . -}}
apiVersion: v1
kind: Service
metadata:
  {{- /* A ServiceMonitor selects the group's label, because tools such as Argo CD overwrite the common labels. */}}
  {{- include "tenure.labeledMetadata" (list $t (include "tenure.serviceName" $t) (include "tenure.selectorLabels" $t | fromYaml)) | nindent 2 }}
  {{- with $t.Values.service.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: ClusterIP
  clusterIP: None
  # Members must find each other before they can be ready.
  publishNotReadyAddresses: true
  selector:
    {{- include "tenure.selectorLabels" $t | nindent 4 }}
  ports:
    # This port name creates the SRV record _peer._tcp, which lists the pods regardless of a StatefulSet's serviceName.
    - { name: peer, port: {{ $t.Values.sidecar.ports.peer }}, targetPort: {{ $t.Values.sidecar.ports.peer }}, protocol: TCP }
    - { name: ops, port: {{ $t.Values.sidecar.ports.ops }}, targetPort: {{ $t.Values.sidecar.ports.ops }}, protocol: TCP }
{{- end -}}

{{/*
The ports of the leader Service as YAML, or nothing if there is no leader Service. A Deployment would need the
permission to modify pods for it, so it gets none by default if the relay serves all its ports.
*/}}
{{- define "tenure.leaderServicePorts" -}}
{{- if .Values.leaderService.ports -}}
{{- toYaml .Values.leaderService.ports -}}
{{- else if include "tenure.runsWorkload" . -}}
{{- $isRelayed := eq (include "tenure.relayRoutes" . | fromYamlArray | len) (len .Values.workload.ports) -}}
{{- if not (and $isRelayed (eq .Values.workload.kind "Deployment")) }}{{ include "tenure.workloadPorts" . }}{{ end -}}
{{- end -}}
{{- end -}}

{{/* The ports in workload.ports, as those of a Service. */}}
{{- define "tenure.workloadPorts" -}}
{{- range .Values.workload.ports }}
- { name: {{ .name | default (printf "port-%v" .containerPort) | quote }}, port: {{ .containerPort }}, protocol: {{ .protocol | default "TCP" }} }
{{- end -}}
{{- end -}}

{{/* The Service has no selector in the chart. The leader writes the selector, and an upgrade leaves it unchanged. */}}
{{- define "tenure.leaderService" -}}
{{- $t := (.Subcharts).tenure | default . -}}
apiVersion: v1
kind: Service
metadata:
  {{- include "tenure.metadata" (list $t (printf "%s-leader" (include "tenure.fullname" $t))) | nindent 2 }}
spec:
  type: ClusterIP
  {{- if include "tenure.publishesUnreadyLeader" $t }}
  publishNotReadyAddresses: true
  {{- end }}
  ports:
    {{- include "tenure.leaderServicePorts" $t | trim | nindent 4 }}
{{- end -}}

{{/*
The sidecar's service account and RBAC permissions. They survive an uninstall and pruning, because the terminating pods
still need them: the last pod releases the group lease. The next installation adopts them.
*/}}
{{- define "tenure.rights" -}}
{{- $t := (.Subcharts).tenure | default . -}}
{{- $name := include "tenure.fullname" $t -}}
{{- if not $t.Values.serviceAccount.name -}}
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "tenure.rightsMetadata" $t | nindent 2 }}
{{- if $t.Values.serviceAccount.sidecarOnly }}
automountServiceAccountToken: false
{{- end }}
---
{{ end -}}
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- include "tenure.rightsMetadata" $t | nindent 2 }}
{{ include "tenure.rules" $t }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  {{- include "tenure.rightsMetadata" $t | nindent 2 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name | quote }} }
subjects:
  {{- range include "tenure.accounts" $t | splitList " " }}
  - { kind: ServiceAccount, name: {{ . | quote }}, namespace: {{ include "tenure.namespace" $t | quote }} }
  {{- end }}
{{- end -}}

{{- define "tenure.rules" -}}
{{- $name := include "tenure.fullname" . -}}
rules:
  # The group lease. RBAC cannot restrict `create` to a resource name.
  - { apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: [{{ include "tenure.serviceName" . | quote }}], verbs: [get, patch] }
  - { apiGroups: [coordination.k8s.io], resources: [leases], verbs: [create] }
  # Events that announce a new leader.
  - { apiGroups: [""], resources: [events], verbs: [create] }
  {{- if .Values.inject }}
  # Unused by the sidecar. tenure-inject checks this permission to verify that the group exists for a service account.
  - { apiGroups: [""], resources: [podtemplates], resourceNames: [{{ $name | quote }}], verbs: [get] }
  {{- end }}
  {{- if include "tenure.leaderServicePorts" . }}
  # The leader Service.
  - { apiGroups: [""], resources: [services], resourceNames: [{{ $name }}-leader], verbs: [get, patch] }
  {{- end }}
  {{- with include "tenure.labelResource" . }}
  # The leader labels its pod.
  - { apiGroups: [""], resources: [{{ . }}], verbs: [patch] }
  {{- end }}
{{- end -}}

{{/*
The resource that a pod may patch to label itself, or nothing. The leader Service selects a unique label, which a
StatefulSet's pods already have. Omitting the permission for them lets a namespace administrator, who cannot grant it,
install the chart.
*/}}
{{- define "tenure.labelResource" -}}
{{- $permission := .Values.leaderService.labelPermission -}}
{{- $marksLeader := include "tenure.marksLeader" . -}}
{{- if not (or $marksLeader (include "tenure.leaderServicePorts" .)) -}}
{{- else if eq $permission "auto" -}}
{{- $isStatefulSet := and (include "tenure.runsWorkload" .) (eq .Values.workload.kind "StatefulSet") -}}
{{- if or $marksLeader (not $isStatefulSet) .Values.inject (not .Chart.IsRoot) }}pods/status{{ end -}}
{{- else if ne $permission "none" }}{{ $permission }}{{ end -}}
{{- end -}}

{{- define "tenure.rightsMetadata" -}}
{{ include "tenure.keptMetadata" (list . (include "tenure.fullname" .)) }}
{{- end -}}

{{/*
The metadata of an object that survives an uninstall. The removal command selects the group's label. Takes a list: the
chart context and the object name.
*/}}
{{- define "tenure.keptMetadata" -}}
{{ include "tenure.labeledMetadata" (append . (include "tenure.selectorLabels" (first .) | fromYaml)) }}
annotations:
  {{- include "tenure.keptAnnotations" (first .) | nindent 2 }}
{{- end -}}

{{/* Without IgnoreExtraneous, an object that Argo CD may not prune would leave its Application OutOfSync. */}}
{{- define "tenure.keptAnnotations" -}}
helm.sh/resource-policy: keep
argocd.argoproj.io/sync-options: Prune=false
argocd.argoproj.io/compare-options: IgnoreExtraneous
kustomize.toolkit.fluxcd.io/prune: disabled
{{- end -}}

{{- define "tenure.podDisruptionBudget" -}}
{{- $t := (.Subcharts).tenure | default . -}}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "tenure.metadata" (list $t (include "tenure.fullname" $t)) | nindent 2 }}
spec:
  maxUnavailable: {{ $t.Values.podDisruptionBudget.maxUnavailable }}
  {{- if and (include "tenure.verifiesRollouts" $t) (semverCompare ">=1.27.0-0" $t.Capabilities.KubeVersion.Version) }}
  # The pods of a failed revision stay unready, and must not block a node drain.
  unhealthyPodEvictionPolicy: AlwaysAllow
  {{- end }}
  selector:
    matchLabels:
      {{- include "tenure.selectorLabels" $t | nindent 6 }}
    # One pod of a Job or DaemonSet, even a completed one, would block all evictions, because its owner has no scale.
    matchExpressions:
      - { key: batch.kubernetes.io/job-name, operator: DoesNotExist }
      - { key: pod-template-generation, operator: DoesNotExist }
{{- end -}}

{{/*
Once a NetworkPolicy selects a pod, every port that no policy allows is blocked. Policies are additive, so no other
policy can block a port that this one allows. The remaining ports are therefore opened only on request, as ranges around
the restricted ports.
*/}}
{{- define "tenure.networkPolicy" -}}
{{- $t := (.Subcharts).tenure | default . -}}
{{- $ports := $t.Values.sidecar.ports -}}
{{- $opsFrom := $t.Values.networkPolicy.opsFrom -}}
{{- $closed := list ($ports.peer | int) -}}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "tenure.metadata" (list $t (include "tenure.fullname" $t)) | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "tenure.selectorLabels" $t | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    # Only the group's pods may reach the peer port.
    - from:
        - podSelector:
            matchLabels:
              {{- include "tenure.selectorLabels" $t | nindent 14 }}
      ports:
        - { protocol: TCP, port: {{ $ports.peer }} }
    {{- with include "tenure.relayPeerPort" $t }}
    {{- $closed = append $closed (int .) }}
    # The relay's peer port leads to the program, so it is closed even to the group's other workloads.
    - from:
        - podSelector:
            matchLabels:
              {{- include "tenure.selectorLabels" $t | nindent 14 }}
              tenure/relay: "true"
      ports:
        - { protocol: TCP, port: {{ . }} }
    {{- end }}
    # The operations port, for metrics, probes and `helm test`.
    - from:
        {{- with $opsFrom }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        - podSelector:
            matchLabels:
              tenure/test: {{ include "tenure.fullname" $t | quote }}
      ports:
        - { protocol: TCP, port: {{ $ports.ops }} }
    {{- if $t.Values.networkPolicy.openOtherPorts }}
    {{- if $opsFrom }}
    {{- $closed = append $closed ($ports.ops | int) }}
    {{- end }}
    # networkPolicy.openOtherPorts
    - ports:
        {{- $from := 1 }}
        {{- /* Helm can sort only text. */}}
        {{- $padded := list }}
        {{- range $closed }}{{ $padded = append $padded (printf "%5d" .) }}{{ end }}
        {{- range sortAlpha $padded | uniq }}
        {{- $port := trim . | int }}
        {{- if lt ($from | int) ($port | int) }}
        - { protocol: TCP, port: {{ $from }}, endPort: {{ sub $port 1 }} }
        {{- end }}
        {{- $from = add $port 1 }}
        {{- end }}
        {{- if le ($from | int) 65535 }}
        - { protocol: TCP, port: {{ $from }}, endPort: 65535 }
        {{- end }}
        - { protocol: UDP }
        - { protocol: SCTP }
    {{- end }}
{{- end -}}
