{{/*
The checks that this chart's own workload shares with tenure.addSidecar. A check prints its complaint, or nothing, and
the complaint ends with a remedy that the user can paste. It takes a list: the chart context and a workload.
*/}}

{{/* Fails with the first complaint. Takes a list: the names of the checks, followed by their arguments. */}}
{{- define "tenure.runChecks" -}}
{{- $workload := index . 2 -}}
{{- range $check := first . -}}
  {{- with include (print "tenure.check" $check) (rest $) -}}
    {{- fail (printf "%s %v %s" $workload.kind $workload.metadata.name .) -}}
  {{- end -}}
{{- end -}}
{{- end -}}

{{/* Takes the chart context, and fails by itself. */}}
{{- define "tenure.checkOwnWorkload" -}}
{{- $pod := dict "containers" (include "tenure.application" . | fromYamlArray) "volumes" .Values.workload.volumes -}}
{{- $workload := dict "kind" .Values.workload.kind "metadata" (dict "name" (include "tenure.fullname" .)) -}}
{{- $_ := set $workload "spec" (dict "template" (dict "spec" $pod)) -}}
{{- $checks := list "Ports" "Guaranteed" "HostPaths" "LeaderService" "RunningPods" "RunningSingleton" -}}
{{- include "tenure.runChecks" (list $checks . $workload) -}}
{{- end -}}

{{/* The full name of a value, as the user sets it. Takes a list: the chart context and the name within this chart. */}}
{{- define "tenure.valueName" -}}
{{- if include "tenure.isDependency" (first .) }}{{ (first .).Chart.Name }}.{{ end }}{{ last . -}}
{{- end -}}

{{/* The sidecar starts first, so the other container would fail to listen. */}}
{{- define "tenure.checkPorts" -}}
{{- $t := first . -}}
{{- $pod := (index . 1).spec.template.spec -}}
{{- $running := $pod.containers | default list -}}
{{- range $pod.initContainers }}{{ if .restartPolicy }}{{ $running = append $running . }}{{ end }}{{ end -}}
{{- $declared := list -}}
{{- range $running -}}
  {{- range eq (toString .name) "tenure" | ternary list .ports -}}
    {{- if eq (.protocol | default "TCP") "TCP" }}{{ $declared = append $declared (int .containerPort) }}{{ end -}}
  {{- end -}}
{{- end -}}

{{- $taken := list -}}
{{- $moved := dict -}}
{{- range $key, $port := pick $t.Values.sidecar.ports "peer" "lock" "ops" -}}
  {{- if has (int $port) $declared -}}
    {{- $taken = append $taken $port -}}
    {{- $_ := set $moved $key (add $port 10000) -}}
  {{- end -}}
{{- end -}}
{{- if $taken -}}
uses port {{ join " and " $taken }}, as the sidecar does.
{{- if $moved.lock }} The application's TENURE_URL must name the sidecar's `lock` port.{{ end }}
Choose free ports under `{{ include "tenure.valueName" (list $t "sidecar.ports") }}`, such as:

{{ toYaml $moved }}
{{- end -}}
{{- end -}}

{{/*
The default resources have no CPU limit, so they would lower the pod's quality of service class. The chart never sets
a limit itself, because a low one loses locks, and a high one can exceed a quota.
*/}}
{{- define "tenure.checkGuaranteed" -}}
{{- $t := first . -}}
{{- if include "tenure.isGuaranteed" (index . 1).spec.template.spec -}}
{{- $default := (get ($t.Files.Get "files/defaults.yaml" | fromYaml) "sidecar.resources").default -}}
{{- if eq (toJson $t.Values.sidecar.resources) (toJson $default) -}}
has Guaranteed pods, which the sidecar's default resources would make Burstable.
To keep the class, set equal requests and limits under `{{ include "tenure.valueName" (list $t "sidecar.resources") }}`. They also apply to tenure's Jobs
and witnesses, and a low CPU limit can cause failovers:

requests: { cpu: "1", memory: 256Mi }
limits: { cpu: "1", memory: 256Mi }

To accept Burstable, set any other resources there, such as:

requests: { memory: 100Mi }
{{- end -}}
{{- end -}}
{{- end -}}

{{/* Takes a pod spec, and ignores tenure's own containers. Resources of the whole pod would determine its class. */}}
{{- define "tenure.isGuaranteed" -}}
{{- $isGuaranteed := not $.resources -}}
{{- range concat (.initContainers | default list) (.containers | default list) -}}
  {{- $resources := .resources | default dict -}}
  {{- range $name := has .name (list "tenure" "tenure-run") | ternary list (list "cpu" "memory") -}}
    {{- $limit := get ($resources.limits | default dict) $name | default 0 | include "tenure.quantity" -}}
    {{- $requests := $resources.requests | default dict -}}
    {{- $request := hasKey $requests $name | ternary (get $requests $name | include "tenure.quantity") $limit -}}
    {{- if or (eq $limit "0") (ne $request $limit) }}{{ $isGuaranteed = false }}{{ end -}}
  {{- end -}}
{{- end -}}
{{- if $isGuaranteed }}true{{ end -}}
{{- end -}}

{{/* A quantity in thousandths, so that 1 equals 1000m, and 1Gi equals 1024Mi. */}}
{{- define "tenure.quantity" -}}
{{- $factors := dict "" 1e3 "m" 1.0 "k" 1e6 "M" 1e9 "G" 1e12 "T" 1e15 "Ki" 1024e3 "Mi" 1048576e3 "Gi" 1073741824e3 "Ti" 1099511627776e3 -}}
{{- $unit := regexFind "[A-Za-z]*$" (toString .) -}}
{{- printf "%.0f" (mulf (toString . | trimSuffix $unit | float64) (get $factors $unit | default 0)) -}}
{{- end -}}

{{/*
Each node has its own copy of a host path, so every failover would change a singleton's data. The harmless paths are
those of src/cli/inject/storage.ts and of the admission policy.
*/}}
{{- define "tenure.checkHostPaths" -}}
{{- $t := first . -}}
{{- $pod := (index . 1).spec.template.spec -}}
{{- $scratch := `^/((var/)?(tmp|run)|var/(cache|log|lock)|dev/shm)(/|$)|/\.?(tmp|temp|cache)/?$` -}}
{{- $holdsData := dict -}}
{{- range $volume := $pod.volumes -}}
  {{- with .hostPath -}}
    {{- $isSystem := regexMatch `^/(dev|proc|sys)(/|$)|^/etc/(localtime|timezone)$|\.sock$` (toString .path | clean) -}}
    {{- $_ := set $holdsData $volume.name (not (or $isSystem (has .type (list "Socket" "CharDevice" "BlockDevice")))) -}}
  {{- end -}}
{{- end -}}

{{- $paths := list -}}
{{- range (first $pod.containers).volumeMounts -}}
  {{- if and (get $holdsData .name) (not .readOnly) (not (regexMatch $scratch (clean .mountPath))) -}}
    {{- $paths = append $paths .mountPath -}}
  {{- end -}}
{{- end -}}
{{- if and $paths $t.Values.workload.singleton (not $t.Values.workload.acceptLocalData) -}}
is a singleton that can write to a hostPath at {{ join ", " $paths }}, so a leader on another node would not see its data.
Use a ReadWriteMany claim, or mount the path with `readOnly: true`. If all nodes share the path, or its contents
may be lost, set this under `{{ include "tenure.valueName" (list $t "workload") }}`:

acceptLocalData: true
{{- end -}}
{{- end -}}

{{/* The relay replaces the leader Service, but clients may still use the one that the release has. */}}
{{- define "tenure.checkLeaderService" -}}
{{- $t := first . -}}
{{- $name := printf "%s-leader" (include "tenure.fullname" $t) -}}
{{- $namespace := include "tenure.namespace" $t -}}
{{- if and $t.Release.IsUpgrade $t.Values.workload.ports (not (include "tenure.leaderServicePorts" $t)) -}}
{{- if lookup "v1" "Service" $namespace $name -}}
relays all its ports, so this upgrade would delete the Service {{ $name }}. Move its clients to
{{ include "tenure.fullname" $t }}-relay, and run `kubectl --namespace={{ $namespace }} delete service/{{ $name }}`.
To keep the Service, set this under `{{ include "tenure.valueName" (list $t "leaderService") }}`:

ports:
{{- include "tenure.workloadPorts" $t | trim | nindent 2 }}
{{- end -}}
{{- end -}}
{{- end -}}
