{{- /*
Adapts files/rules.yaml to this release. `group!=""` is replaced with the release's namespace and group, a number before
a `# monitoring.…` comment is replaced with that chart value, and the overrides in `alerts` are applied. A healthy
group can raise the second rule of TenureLeaderIdle, so the alert's `severity` applies to that rule only if it is below a warning.
*/ -}}
{{- include "tenure.accept" . -}}
{{- with .Values.monitoring.prometheusRule -}}
{{- if .enabled -}}
{{- $settings := . -}}
{{- $selector := printf "namespace=%q,group=%q" (include "tenure.namespace" $) (include "tenure.fullname" $) -}}
{{- $known := list -}}
{{- $groups := list -}}
{{- range ($.Files.Get "files/rules.yaml" | fromYaml).groups -}}
  {{- $rules := list -}}
  {{- range .rules -}}
    {{- $expr := .expr | replace "group!=\"\"" $selector -}}
    {{- $expr = replace "1 # witness.enabled" ($.Values.witness.enabled | ternary "0" "1") $expr -}}
    {{- range $name, $value := $settings.thresholds -}}
      {{- $mark := printf "[0-9.]+ # monitoring\\.prometheusRule\\.thresholds\\.%s\\b" $name -}}
      {{- $expr = regexReplaceAll $mark $expr (toString $value) -}}
    {{- end -}}
    {{- $rule := set . "expr" $expr -}}
    {{- if not .alert -}}
      {{- $rules = append $rules $rule -}}
    {{- else -}}
      {{- $override := get $settings.alerts .alert | default dict -}}
      {{- $severity := $override.severity | default "" -}}
      {{- if and (eq .alert "TenureLeaderIdle") (has .alert $known) -}}
        {{- $isLower := has (lower $severity) (list "info" "none") -}}
        {{- $severity = $override.noPollingSeverity | default ($isLower | ternary $severity "") -}}
      {{- else if and $override.noPollingSeverity (ne .alert "TenureLeaderIdle") -}}
        {{- fail (printf "monitoring.prometheusRule.alerts.%s has noPollingSeverity, which applies only to TenureLeaderIdle: use severity" .alert) -}}
      {{- end -}}
      {{- $known = append $known .alert | uniq -}}
      {{- if or (not (hasKey $override "enabled")) $override.enabled -}}
        {{- with $override.for }}{{ $_ := set $rule "for" . }}{{ end -}}
        {{- with $severity }}{{ $_ := set $rule.labels "severity" . }}{{ end -}}
        {{- $_ := set $rule "labels" (mergeOverwrite $rule.labels $settings.alertLabels) -}}
        {{- with $settings.runbookBaseUrl -}}
          {{- $_ := unset $rule.annotations "runbook" -}}
          {{- $_ := set $rule.annotations "runbook_url" (printf "%s/%s.md" (trimSuffix "/" .) $rule.alert) -}}
        {{- end -}}
        {{- $rules = append $rules $rule -}}
      {{- end -}}
    {{- end -}}
  {{- end -}}
  {{- $groups = append $groups (set . "rules" $rules) -}}
{{- end -}}
{{- range $name, $_ := $settings.alerts -}}
  {{- if not (has $name $known) -}}
    {{- fail (printf "monitoring.prometheusRule.alerts contains the unknown alert %q: expected one of %s" $name (join ", " $known)) -}}
  {{- end -}}
{{- end -}}
{{- range $index, $rules := chunk 20 ($settings.additionalRules | default list) -}}
  {{- $name := eq $index 0 | ternary "tenure.additional" (printf "tenure.additional.%d" (add1 $index)) -}}
  {{- $groups = append $groups (dict "name" $name "rules" $rules) -}}
{{- end -}}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  {{- include "tenure.monitoring.metadata" (dict "root" $ "name" (include "tenure.fullname" $) "settings" .) | nindent 2 }}
spec:
  groups:
    {{- toYaml $groups | nindent 4 }}
{{- end }}
{{- end }}
