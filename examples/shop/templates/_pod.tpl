{{/* The pod template of a workload. Takes a list: the root context and the workload's name. */}}
{{- define "shop.pod" -}}
{{- $root := first . -}}
{{- $name := last . -}}
{{- $isJob := has $name (list "report" "migration") -}}
metadata:
  labels:
    app: shop-{{ $name }}
    {{- include "tenure.podLabels" (list $root $name) | nindent 4 }}
  annotations:
    {{- include "tenure.podAnnotations" $root | nindent 4 }}
spec:
  serviceAccountName: {{ include "tenure.serviceAccountName" (list $root $name) | quote }}
  automountServiceAccountToken: false
  restartPolicy: {{ $isJob | ternary "Never" "Always" }}
  terminationGracePeriodSeconds: {{ include "tenure.terminationGracePeriodSeconds" $root }}
  initContainers:
    {{- include "tenure.sidecar" $root | nindent 4 }}
    {{- if and (not $isJob) $root.Values.migration.atStartup }}
    # Listed after the sidecar, so that it can acquire a lock.
    {{- include "shop.container" (list $root "migration") | nindent 4 }}
    {{- end }}
  containers:
    {{- include "shop.container" . | nindent 4 }}
  volumes:
    {{- include "tenure.volumes" $root | nindent 4 }}
    {{- with $root.Values.volumes }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  topologySpreadConstraints:
    - maxSkew: 1
      topologyKey: kubernetes.io/hostname
      whenUnsatisfiable: ScheduleAnyway
      labelSelector: { matchLabels: { app: shop-{{ $name }} } }
      matchLabelKeys: [pod-template-hash]
{{- end -}}

{{/* Takes the same list. */}}
{{- define "shop.container" -}}
{{- $values := (first .).Values -}}
- name: {{ last . }}
  image: {{ $values.image | default (include "tenure.image" (first .)) | quote }}
  command: {{ (get $values (last .)).command | toJson }}
  env: {{ toJson $values.env }}
  volumeMounts: {{ toJson $values.volumeMounts }}
  resources: {{ toJson $values.resources }}
{{- end -}}
