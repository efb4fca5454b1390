{{- /*
Takes a list: a CEL expression and a depth. Returns CEL that copies the value into plain maps and lists, down to that
depth. The Kubernetes 1.37 API server represents `params` as structs, and rejects a patch that contains a struct.

Each level pairs the keys with their values, copies the values recursively, and reassembles the map or list.
*/ -}}
{{- define "tenure-inject.plain" -}}
{{- $value := index . 0 -}}
{{- $levels := index . 1 | int -}}
{{- if eq $levels 0 -}}
{{- $value -}}
{{- else -}}
{{- $pair := printf "p%d" $levels -}}
[(type({{ $value }}) == map ? dyn({{ $value }}.map(k, [dyn(k), dyn({{ $value }}[k])]))
 : type({{ $value }}) == list ? dyn({{ $value }}.map(v, [dyn(''), dyn(v)])) : dyn([]))
.map({{ $pair }}, [{{ $pair }}[0], {{ include "tenure-inject.plain" (list (printf "%s[1]" $pair) (sub $levels 1)) }}])]
.map(all, type({{ $value }}) == map ? dyn(all.transformMapEntry(i, p, {p[0]: p[1]}))
 : type({{ $value }}) == list ? dyn(all.map(p, p[1])) : dyn({{ $value }}))[0]
{{- end -}}
{{- end -}}
