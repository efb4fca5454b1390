{{/*
Reads a container's command line as tenure-run does. src/cli/inject/command.ts has the same rules. Each template takes
a container.
*/}}

{{/* Whether the container has the short form: it needs /opt/tenure/tenure-run, and starts it. */}}
{{- define "tenure.lacksRun" -}}
{{- if eq (.command | default .args | default (list "") | first | toString) "/opt/tenure/tenure-run" -}}
  {{- include "tenure.needsRun" . -}}
{{- end -}}
{{- end -}}

{{/* Whether the container names /opt/tenure/tenure-run, and mounts nothing there. */}}
{{- define "tenure.needsRun" -}}
{{- $lacks := contains "/opt/tenure/tenure-run" (toJson (list .command .args)) -}}
{{- range .volumeMounts -}}
  {{- if regexMatch "^/opt(/tenure(/tenure-run)?)?/?$" (toString .mountPath) }}{{ $lacks = false }}{{ end -}}
{{- end -}}
{{- if $lacks }}true{{ end -}}
{{- end -}}

{{/*
Takes one call of /opt/tenure/tenure-run out of the command line, and returns its `options` and the remaining `program` as
JSON. In a script, the options must be plain words. For any other command line, both are placeholders.
*/}}
{{- define "tenure.splitAtRun" -}}
{{- $inScript := `/opt/tenure/tenure-run( +--?\w[\w=:./-]*( +\w[\w:./-]*)?)* +-- +` -}}
{{- $options := list -}}
{{- $program := list -}}
{{- $part := "launcher" -}}
{{- range $word := concat (.command | default list) (.args | default list) | toStrings -}}
  {{- if eq $part "options" -}}
    {{- if eq $word "--" }}{{ $part = "program" }}{{ else }}{{ $options = append $options $word }}{{ end -}}
  {{- else if and (eq $part "launcher") (eq $word "/opt/tenure/tenure-run") -}}
    {{- $part = "options" -}}
  {{- else if and (eq $part "launcher") $program (regexMatch $inScript $word) -}}
    {{- $options = regexFindAll `\S+` (regexFind $inScript $word) -1 | rest | initial -}}
    {{- $program = append $program (regexSplit $inScript $word 2 | join "") -}}
    {{- $part = "program" -}}
  {{- else -}}
    {{- $program = append $program $word -}}
  {{- end -}}
{{- end -}}
{{- $isClear := and (eq $part "program") (not (contains "/opt/tenure/tenure-run" (join " " $program))) -}}
{{- $isClear | ternary (dict "options" $options "program" $program) (dict "options" (list "OPTION...") "program" (list "PROGRAM" "ARGUMENT...")) | toJson -}}
{{- end -}}

{{/*
The options of tenure-run as JSON, with the list of values for each name. They end at `--` or at the program, and are
empty if the container starts something else.
*/}}
{{- define "tenure.optionsOf" -}}
{{- $words := concat (.command | default list) (.args | default list) | toStrings | default (list "") -}}
{{- $options := dict -}}
{{- $isOpen := eq (base (first $words)) "tenure-run" -}}
{{- $name := "" -}}
{{- range $word := rest $words -}}
  {{- $value := $word -}}
  {{- $isOpen = and $isOpen (or $name (regexMatch "^--?[^-=]" $word)) -}}
  {{- $isComplete := $name -}}
  {{- if and $isOpen (not $name) -}}
    {{- $name = regexFind "[^-=][^=]*" $word -}}
    {{- $value = regexReplaceAll "^[^=]*=?" $word "" -}}
    {{- $isComplete = or (contains "=" $word) (has $name (list "try" "retry-failed" "probe-early" "relay-isolate")) -}}
  {{- end -}}
  {{- if $isComplete -}}
    {{- $_ := set $options $name (append (get $options $name | default list) $value) -}}
    {{- $name = "" -}}
  {{- end -}}
{{- end -}}
{{- toJson $options -}}
{{- end -}}

{{/*
The --max-hold of a scheduled job in seconds, or 0 if it has none that can be read here. Prints nothing for any other
container. The syntax is wider than that of clients/go/cmd/tenure-run/duration.go, which rejects the difference. Takes
the container's options.
*/}}
{{- define "tenure.maxHoldSeconds" -}}
{{- if .schedule -}}
  {{- $text := get . "max-hold" | default (list "") | last | trim | lower -}}
  {{- $text = regexReplaceAll "^([0-9]+):([0-9]+):" $text "${1}h${2}m" -}}
  {{- $units := dict "" 1 "ms" 0.001 "mil" 0.001 "s" 1 "m" 60 "h" 3600 "d" 86400 "w" 604800 -}}
  {{- $seconds := 0.0 -}}
  {{- range regexMatch "^(pt?)?[0-9.][0-9.a-z ,]*$" $text | ternary (regexFindAll "[0-9.]+ *[a-z]*" $text -1) list -}}
    {{- $seconds = addf $seconds (mulf (regexFind "[0-9.]+" . | float64) (get $units (regexFind "ms|mil|[a-z]" .))) -}}
  {{- end -}}
  {{- ceil $seconds | int64 -}}
{{- end -}}
{{- end -}}
