{{/*
Complements the NetworkPolicies that a parent chart passes to tenure.addSidecar. Enabling this chart's own policies
would be no remedy, because they isolate the application even where the parent's policy is turned off.
*/}}

{{/*
Files a policy under one label that it requires, or under "", so that a workload need not test every policy. It takes
the label with the fewest policies. Takes a list: a dict of lists, and the policy.
*/}}
{{- define "tenure.indexPolicy" -}}
{{- $index := first . -}}
{{- $best := "" -}}
{{- range $key, $value := (((last .).spec).podSelector).matchLabels -}}
  {{- $label := printf "%s=%v" $key $value -}}
  {{- if or (not $best) (lt (len (get $index $label)) (len (get $index $best))) }}{{ $best = $label }}{{ end -}}
{{- end -}}
{{- $_ := set $index $best (append (get $index $best | default list) (last .)) -}}
{{- end -}}

{{/* Takes a list: a label selector, which may be null, and labels. */}}
{{- define "tenure.selects" -}}
{{- $labels := last . -}}
{{- $selects := true -}}
{{- range $key, $value := (first .).matchLabels -}}
  {{- if ne (get $labels $key | toString) (toString $value) }}{{ $selects = false }}{{ end -}}
{{- end -}}
{{- range (first .).matchExpressions -}}
  {{- $matches := and (hasKey $labels .key) (or (not .values) (has (get $labels .key) .values)) -}}
  {{- if ne $matches (has .operator (list "In" "Exists")) }}{{ $selects = false }}{{ end -}}
{{- end -}}
{{- if $selects }}true{{ end -}}
{{- end -}}

{{/*
The policies that isolate a workload's pods, the witnesses and the certificate Job, as JSON. A key is the label of those
pods, without its prefix. Takes the arguments of a check, and "Ingress" or "Egress".
*/}}
{{- define "tenure.isolatedPods" -}}
{{- $t := first . -}}
{{- $pods := dict "group" (index . 1).spec.template.metadata.labels -}}
{{- if $t.Values.witness.enabled -}}
  {{- $_ := set $pods "witness" (include "tenure.witnessLabels" $t | fromYaml) -}}
{{- end -}}
{{- if and (eq $t.Values.tls.mode "chart") (eq (last .) "Egress") -}}
  {{- $_ := set $pods "certificates" (merge (include "tenure.certificateSelector" $t | fromYaml) (include "tenure.jobLabels" $t | fromYaml)) -}}
{{- end -}}

{{- $index := (index . 2).policies -}}
{{- $found := dict -}}
{{- range $role, $labels := $pods -}}
  {{- $candidates := get $index "" | default list -}}
  {{- range $key, $value := $labels -}}
    {{- $candidates = concat $candidates (get $index (printf "%s=%v" $key $value) | default list) -}}
  {{- end -}}
  {{- range $candidates -}}
    {{- $isNeighbor := eq (.metadata.namespace | default $t.Release.Namespace | toString) (include "tenure.namespace" $t) -}}
    {{- $spec := .spec | default dict -}}
    {{- $types := $spec.policyTypes | default (empty $spec.egress | ternary (list "Ingress") (list "Ingress" "Egress")) -}}
    {{- if and $isNeighbor (has (last $) $types) (include "tenure.selects" (list $spec.podSelector $labels)) -}}
      {{- $_ := set $found $role (append (get $found $role | default list) .) -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- toJson $found -}}
{{- end -}}

{{/*
Admits tenure's traffic beside each policy that isolates its pods. The new policy has that policy's selector, so it
isolates no further pod, and it disappears together with that policy. Takes the arguments of a check.
*/}}
{{- define "tenure.companionPolicies" -}}
{{- $t := first . -}}
{{- $values := $t.Values.networkPolicy -}}
{{- $group := include "tenure.fullname" $t -}}
{{- $peers := list -}}
{{- range list "tenure/group" "tenure/witness" }}{{ $peers = append $peers (dict "podSelector" (dict "matchLabels" (dict . $group))) }}{{ end -}}

{{- range $type, $hasOwn := dict "Ingress" $values.enabled "Egress" $values.egress.enabled -}}
{{- $isolated := dict -}}
{{- if and (index $ 2).policies (not $hasOwn) }}{{ $isolated = include "tenure.isolatedPods" (append $ $type) | fromJson }}{{ end -}}
{{- range $role, $policies := $isolated }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "tenure.metadata" (list $t (list $group (index $ 1).metadata.name $role (lower $type) | join ".")) | nindent 2 }}
spec:
  podSelector: {{ merge (dict "matchLabels" (dict (print "tenure/" $role) $group)) (((first $policies).spec).podSelector | default dict) | toJson }}
  policyTypes: [{{ $type }}]
  {{ lower $type }}:
    - {{ eq $type "Ingress" | ternary "from" "to" }}: {{ toJson $peers }}
      ports: [{ protocol: TCP, port: {{ $t.Values.sidecar.ports.peer }} }]
    {{- if eq $type "Ingress" }}
    - from: {{ append $values.opsFrom (dict "podSelector" (dict "matchLabels" (dict "tenure/test" $group))) | toJson }}
      ports: [{ protocol: TCP, port: {{ $t.Values.sidecar.ports.ops }} }]
    {{- else if or $values.egress.apiServer.to $values.egress.apiServer.anywhere }}
    {{- include "tenure.apiServerEgress" $t | nindent 4 }}
    {{- end }}
{{ end -}}
{{- end -}}
{{- end -}}

{{/*
Whether an egress rule may lead to the API server, whose address the template does not know. Some platforms run it in
a pod of another namespace, or on a port such as 8443 or 16443. Takes a list: the chart context and the rule.
*/}}
{{- define "tenure.mayReachApiServer" -}}
{{- $rule := last . | default dict -}}
{{- $known := (first .).Values.networkPolicy.egress.apiServer.ports | toStrings -}}
{{- $leaves := not $rule.to -}}
{{- range $rule.to }}{{ if or .ipBlock (and .namespaceSelector $rule.ports) }}{{ $leaves = true }}{{ end }}{{ end -}}
{{- range $leaves | ternary ($rule.ports | default (list dict)) list -}}
  {{- $isKnown := or (not .port) .endPort (has (toString .port) $known) (hasSuffix "443" (toString .port)) -}}
  {{- if and (eq (.protocol | default "TCP") "TCP") $isKnown }}true{{ end -}}
{{- end -}}
{{- end -}}

{{/* Policies are additive, so one rule in any of them suffices. Takes the arguments of _add-sidecar-checks.tpl. */}}
{{- define "tenure.checkNetworkPolicies" -}}
{{- $t := first . -}}
{{- $api := $t.Values.networkPolicy.egress.apiServer -}}
{{- $blocking := "" -}}
{{- if and (last .).policies (not (or $api.to $api.anywhere (last .).hasPluginPolicy)) -}}
  {{- range $policies := include "tenure.isolatedPods" (append . "Egress") | fromJson -}}
    {{- $reaches := false -}}
    {{- range $policies -}}
      {{- range (.spec).egress }}{{ $reaches = or $reaches (include "tenure.mayReachApiServer" (list $t .)) }}{{ end -}}
    {{- end -}}
    {{- if not $reaches }}{{ $blocking = (first $policies).metadata.name }}{{ end -}}
  {{- end -}}
{{- end -}}

{{- if $blocking -}}
needs the API server, for which the NetworkPolicy {{ $blocking }} leaves tenure's pods no egress rule.
{{ include "tenure.apiServerRemedy" $t }}
{{- end -}}
{{- end -}}
