{{/*
The NetworkPolicies of networkPolicy.egress. The templates for a whole policy take a list: the chart context and the
policy's metadata.
*/}}

{{/*
The label of the group's pods and witnesses, or nothing if the value is off. Their policy survives an uninstall, and
therefore also a rollback. If it selected tenure/group, it would keep isolating the application after either.
*/}}
{{- define "tenure.egressLabel" -}}
{{- if .Values.networkPolicy.egress.enabled }}{{ dict "tenure/egress" (include "tenure.fullname" .) | toYaml }}{{ end -}}
{{- end -}}

{{/* Takes a list: a section of the values with `to` and `ports`, followed by the protocols. */}}
{{- define "tenure.egressRule" -}}
- ports:
    {{- range $port := (first .).ports }}
    {{- range rest $ }}
    - { protocol: {{ . }}, port: {{ $port }} }
    {{- end }}
    {{- end }}
  {{- with (first .).to }}
  to:
    {{- toYaml . | nindent 4 }}
  {{- end }}
{{- end -}}

{{- define "tenure.dnsEgress" -}}
{{ include "tenure.egressRule" (list .Values.networkPolicy.egress.dns "UDP" "TCP") }}
{{- end -}}

{{/* Includes DNS, because some clusters give their pods the API server's name instead of its address. */}}
{{- define "tenure.apiServerEgress" -}}
{{ include "tenure.dnsEgress" . }}
{{ include "tenure.egressRule" (list .Values.networkPolicy.egress.apiServer "TCP") }}
{{- end -}}

{{- define "tenure.knowsApiServer" -}}
{{- with .Values.networkPolicy.egress.apiServer }}{{ if or .to .anywhere }}true{{ end }}{{ end -}}
{{- end -}}

{{/* The rules for the pod of `helm test`. */}}
{{- define "tenure.testEgress" -}}
- to:
    - podSelector:
        matchLabels:
          {{- include "tenure.selectorLabels" . | nindent 10 }}
  ports:
    - { protocol: TCP, port: {{ .Values.sidecar.ports.ops }} }
{{ include "tenure.dnsEgress" . }}
{{- end -}}

{{/* A rule without `to` would also let the application reach every HTTPS server. */}}
{{- define "tenure.apiServerMessage" -}}
networkPolicy.egress is enabled without the API server's addresses, so the application could reach its ports at every address.
{{ include "tenure.apiServerRemedy" . }}
{{- end -}}

{{- define "tenure.apiServerRemedy" -}}
`kubectl get service,endpointslice kubernetes --namespace default` prints its addresses. List the Service's address and the
endpoints' subnet in `to`, as in `[{ ipBlock: { cidr: 198.51.100.1/32 } }, { ipBlock: { cidr: 192.0.2.0/24 } }]`.
To allow any address instead, as Cilium may require, set this under `{{ include "tenure.valueName" (list . "networkPolicy.egress.apiServer") }}`:

anywhere: true
{{- end -}}

{{/* Allows everything that a sidecar needs, even before the release's other policies exist, or after they are gone. */}}
{{- define "tenure.memberEgress" -}}
{{- $t := first . -}}
{{- $group := include "tenure.selectorLabels" $t | fromYaml -}}
{{- /* Witnesses are always listed, because they still have to leave the group after they have been disabled. */ -}}
{{- $peers := list $group (include "tenure.witnessSelector" $t | fromYaml) -}}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- last . | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "tenure.egressLabel" $t | nindent 6 }}
  {{- if $t.Values.networkPolicy.enabled }}
  policyTypes: [Ingress, Egress]
  ingress:
    - from:
        {{- range $peers }}
        - podSelector: { matchLabels: {{ toJson . }} }
        {{- end }}
      ports:
        - { protocol: TCP, port: {{ $t.Values.sidecar.ports.peer }} }
  {{- else }}
  policyTypes: [Egress]
  {{- end }}
  egress:
    - to:
        {{- range $peers }}
        - podSelector: { matchLabels: {{ toJson . }} }
        {{- end }}
      ports:
        - { protocol: TCP, port: {{ $t.Values.sidecar.ports.peer }} }
    {{- with include "tenure.relayPeerPort" $t }}
    - to:
        - podSelector: { matchLabels: {{ merge (dict "tenure/relay" "true") $group | toJson }} }
      ports:
        - { protocol: TCP, port: {{ . }} }
    {{- end }}
    {{- include "tenure.apiServerEgress" $t | nindent 4 }}
{{- end -}}

{{- define "tenure.certificateEgress" -}}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- last . | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "tenure.certificateSelector" (first .) | nindent 6 }}
  policyTypes: [Egress]
  egress:
    {{- include "tenure.apiServerEgress" (first .) | nindent 4 }}
{{- end -}}
