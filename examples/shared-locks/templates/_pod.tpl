{{/* The pod template of a workload. Takes a list: the root context and the workload's name. */}}
{{- define "shop.pod" -}}
{{- $root := first . -}}
{{- $name := last . -}}
{{- $isJob := has $name (list "report" "migration") -}}
metadata:
  labels:
    app: shop-{{ $name }}
spec:
  {{- if eq $name "migration" }}
  # The chart's own accounts do not exist yet when a pre-install hook runs, so the hook uses one of tenure's.
  serviceAccountName: {{ include "tenure.serviceAccountName" . | quote }}
  {{- else }}
  serviceAccountName: shop-{{ $name }}
  {{- end }}
  automountServiceAccountToken: false
  restartPolicy: {{ $isJob | ternary "Never" "Always" }}
  {{- if and (not $isJob) $root.Values.migration.atStartup }}
  initContainers:
    {{- include "shop.container" (list $root "migration") | nindent 4 }}
  {{- end }}
  containers:
    {{- include "shop.container" . | nindent 4 }}
  volumes: {{ toJson $root.Values.volumes }}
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
