{{/*
The relay of a singleton. tenure-run listens on a second port for each relayed port in every pod, and forwards the
connections to the program on the leader. The second port takes over the port's name, as it does with injection.
*/}}

{{/* The port for traffic between relays, or nothing if the group's pods cannot have a relay. */}}
{{- define "tenure.relayPeerPort" -}}
{{- $ports := .Values.sidecar.ports -}}
{{- $isTaken := has (int $ports.relay) (list (int $ports.peer) (int $ports.lock) (int $ports.ops)) -}}
{{- if and (or .Values.workload.relay .Values.inject) (not $isTaken) }}{{ $ports.relay }}{{ end -}}
{{- end -}}

{{/* The relayed ports of the chart's own workload, as a YAML list of `name`, `from` and `to`. */}}
{{- define "tenure.relayRoutes" -}}
{{- $relay := .Values.workload.relay -}}
{{- if and $relay (include "tenure.runsWorkload" .) -}}
{{- $free := untilStep 17400 17500 1 -}}
{{- range concat (values .Values.sidecar.ports) .Values.workload.ports -}}
{{- $free = without $free (kindIs "map" . | ternary . (dict "containerPort" .) | dig "containerPort" 0 | int) -}}
{{- end -}}
{{- range .Values.workload.ports -}}
{{- if and (eq (.protocol | default "TCP") "TCP") (or (kindIs "bool" $relay) (has .name $relay)) }}
- { name: {{ .name | default (printf "port-%v" .containerPort) | quote }}, from: {{ first $free }}, to: {{ .containerPort }} }
{{- $free = rest $free -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* The ports of the application container, as YAML. */}}
{{- define "tenure.applicationPorts" -}}
{{- $ports := deepCopy .Values.workload.ports -}}
{{- with include "tenure.relayRoutes" . | fromYamlArray -}}
{{- range $route := . -}}
{{- range $ports }}{{ if eq (.name | default "") $route.name }}{{ $_ := unset . "name" }}{{ end }}{{ end -}}
{{- $ports = append $ports (dict "name" $route.name "containerPort" $route.from) -}}
{{- end -}}
{{- $ports = append $ports (dict "name" "tenure-relay" "containerPort" $.Values.sidecar.ports.relay) -}}
{{- end -}}
{{- with $ports }}{{ toYaml . }}{{ end -}}
{{- end -}}

{{/* Keeps a pod out of its Services until the relay listens. Takes the relay's peer port. */}}
{{- define "tenure.relayProbe" -}}
tcpSocket: { port: {{ . }} }
periodSeconds: 1
failureThreshold: 120
{{- end -}}

{{/*
Selects all pods. It is not the leader Service, because pods without a relay keep writing that Service's selector during
the rollout that enables the relay.
*/}}
{{- define "tenure.relayService" -}}
apiVersion: v1
kind: Service
metadata:
  {{- include "tenure.metadata" (list . (printf "%s-relay" (include "tenure.fullname" .))) | nindent 2 }}
spec:
  type: ClusterIP
  selector:
    {{- include "tenure.selectorLabels" . | nindent 4 }}
    tenure/relay: "true"
  ports:
    {{- range include "tenure.relayRoutes" . | fromYamlArray }}
    - { name: {{ .name | quote }}, port: {{ .to }}, targetPort: {{ .name | quote }}, protocol: TCP }
    {{- end }}
{{- end -}}

{{- define "tenure.validateRelay" -}}
{{- $workload := .Values.workload -}}
{{- if not $workload.singleton -}}
{{- fail "workload.relay requires workload.singleton, because the relay is part of tenure-run" -}}
{{- end -}}
{{- $relayed := list -}}
{{- range include "tenure.relayRoutes" . | fromYamlArray }}{{ $relayed = append $relayed .name }}{{ end -}}
{{- range kindIs "bool" $workload.relay | ternary list $workload.relay -}}
{{- if not (has . $relayed) -}}
{{- fail (printf "workload.relay contains %q: expected the name of a TCP port in workload.ports" .) -}}
{{- end -}}
{{- end -}}
{{- if not $relayed -}}
{{- fail "workload.relay is true, but workload.ports has no TCP port: add the ports on which the program listens" -}}
{{- end -}}
{{- $isTaken := not (include "tenure.relayPeerPort" .) -}}
{{- range $workload.ports }}{{ $isTaken = or $isTaken (eq (int .containerPort) (int $.Values.sidecar.ports.relay)) }}{{ end -}}
{{- if $isTaken -}}
{{- fail (printf "sidecar.ports.relay is %v: expected a port that neither the sidecar nor the program uses" .Values.sidecar.ports.relay) -}}
{{- end -}}
{{- end -}}
