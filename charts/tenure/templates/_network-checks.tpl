{{/*
Checks the NetworkPolicies that a parent chart passes to tenure.addSidecar. Enabling this chart's own policies by
default would be no remedy, because they isolate the pods of an application that has none.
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
Whether a rule names the peer port, or opens every port to the pods themselves. The template knows neither the pods'
addresses nor the namespace's own labels. Takes a list: the chart context, the pods' labels and the rule.
*/}}
{{- define "tenure.admitsPeers" -}}
{{- $t := first . -}}
{{- $rule := last . | default dict -}}
{{- $port := int $t.Values.sidecar.ports.peer -}}
{{- $opensAll := not $rule.ports -}}
{{- range $rule.ports -}}
  {{- if ne (.protocol | default "TCP") "TCP" -}}
  {{- else if not .port }}{{ $opensAll = true -}}
  {{- else if or (eq (toString .port) "peer") (and (le (int .port) $port) (le $port (.endPort | default .port | int))) }}true
  {{- end -}}
{{- end -}}

{{- $namespace := dict "kubernetes.io/metadata.name" (include "tenure.namespace" $t) -}}
{{- range $opensAll | ternary ($rule.from | default $rule.to | default (list dict)) list -}}
  {{- if .ipBlock -}}
    {{- if and (hasSuffix "/0" (toString .ipBlock.cidr)) (not .ipBlock.except) }}true{{ end -}}
  {{- else if include "tenure.selects" (list .namespaceSelector $namespace) -}}
    {{- include "tenure.selects" (list .podSelector (index $ 1)) -}}
  {{- end -}}
{{- end -}}
{{- end -}}

{{/* Policies are additive, so one rule in any of them suffices. Takes the arguments of _add-sidecar-checks.tpl. */}}
{{- define "tenure.checkNetworkPolicies" -}}
{{- $t := first . -}}
{{- $labels := (index . 1).spec.template.metadata.labels -}}
{{- $namespace := include "tenure.namespace" $t -}}
{{- $candidates := get (last .).policies "" | default list -}}
{{- range $key, $value := $labels -}}
  {{- $candidates = concat $candidates (get (last $).policies (printf "%s=%v" $key $value) | default list) -}}
{{- end -}}

{{- $isolating := dict -}}
{{- $isOpen := dict "ingress" $t.Values.networkPolicy.enabled "egress" $t.Values.networkPolicy.egress.enabled -}}
{{- range $policy := $candidates -}}
  {{- $isNeighbor := eq (.metadata.namespace | default $t.Release.Namespace | toString) $namespace -}}
  {{- $spec := .spec | default dict -}}
  {{- if and $isNeighbor (include "tenure.selects" (list $spec.podSelector $labels)) -}}
    {{- range $type := $spec.policyTypes | default (empty $spec.egress | ternary (list "Ingress") (list "Ingress" "Egress")) -}}
      {{- $_ := set $isolating (lower $type) $policy.metadata.name -}}
      {{- range get $spec (lower $type) | default list -}}
        {{- if include "tenure.admitsPeers" (list $t $labels .) }}{{ $_ := set $isOpen (lower $type) true }}{{ end -}}
      {{- end -}}
    {{- end -}}
  {{- end -}}
{{- end -}}

{{- $blocksIngress := and (hasKey $isolating "ingress") (not $isOpen.ingress) -}}
{{- if or $blocksIngress (and $isolating.egress (not $isOpen.egress)) -}}
{{- $direction := $blocksIngress | ternary "ingress" "egress" -}}
is selected by the NetworkPolicy {{ get $isolating $direction }}, which has no {{ $direction }} rule for the sidecars' port {{ $t.Values.sidecar.ports.peer }}.
Add such a rule{{ if not $blocksIngress }} and rules for DNS and the API server{{ end }}, or let the chart add its own policy with this value under `{{ $t.Chart.Name }}.networkPolicy`:

{{ $blocksIngress | ternary "enabled: true" "egress:\n  enabled: true" }}
{{- end -}}
{{- end -}}
