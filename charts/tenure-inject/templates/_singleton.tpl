{{/*
CEL that interprets the label tenure/singleton and the annotation tenure/command. Each template takes a CEL expression.
*/}}

{{/* Takes a pod's labels. Only an explicit negative disables the label, so that a typo cannot run several copies. */}}
{{- define "tenure-inject.wantsSingleton" -}}
!{{ include "tenure-inject.isOff" (printf "%s[?'tenure/singleton'].orValue('false')" .) }}
{{- end -}}

{{/* Takes the value of a label or an annotation. */}}
{{- define "tenure-inject.isOff" -}}
({{ . }}.lowerAscii() in ['false', 'no', 'off', '0'])
{{- end -}}

{{/* Regular expressions, as CEL raw strings. */}}

{{/* A part of a command-line argument: a quoted string, an escaped character or unquoted text. */}}
{{- define "tenure-inject.argumentPart" -}}
r"""(?s:"(?:[^"\\]|\\.)*"|'[^']*'|\\.|[^\s"'\\]+)"""
{{- end -}}

{{/* A JSON string. CEL cannot decode \u escapes in general, so only those that `docker inspect` writes are accepted. */}}
{{- define "tenure-inject.jsonString" -}}
r"""(?:"(?:[^"\\]|\\["\\/nrt]|\\u00(?:26|3c|3e))*")"""
{{- end -}}

{{/* Takes the annotation. A leading bracket always means JSON, so that a malformed array is rejected, not split. */}}
{{- define "tenure-inject.isValidCommand" -}}
{{- $string := include "tenure-inject.jsonString" . -}}
({{ . }}.trim().startsWith('[')
  ? {{ . }}.matches(r'^\s*\[\s*' + {{ $string }} + r'(\s*,\s*' + {{ $string }} + r')*\s*\]\s*$')
  : {{ . }}.trim() != '' && {{ . }}.matches(r'^(\s|' + {{ include "tenure-inject.argumentPart" . }} + ')+$'))
{{- end -}}

{{/*
Takes a valid annotation, and returns its arguments. A command line is split as in a shell, but nothing is expanded. A
backslash escapes only a quote, a space, a line break or another backslash, and is literal before any other character.
*/}}
{{- define "tenure-inject.parseCommand" -}}
{{- $part := include "tenure-inject.argumentPart" . -}}
({{ . }}.trim().startsWith('[')
  ? {{ . }}.findAll({{ include "tenure-inject.jsonString" . }}).map(quoted,
      quoted.substring(1, size(quoted) - 1).findAll(r'\\u....|\\.|[^\\]+').map(text, {
        r'\"': '"', r'\\': '\\', r'\/': '/', r'\n': '\n', r'\r': '\r', r'\t': '\t',
        r'\u0026': '&', r'\u003c': '<', r'\u003e': '>'
      }[?text].orValue(text)).join())
  : {{ . }}.findAll({{ $part }} + '+').filter(argument, argument != '\\\n').map(argument,
      argument.findAll({{ $part }}).map(part,
        part.startsWith("'") ? part.substring(1, size(part) - 1)
        : part.startsWith('"') ? part.substring(1, size(part) - 1).findAll(r'(?s)\\.|[^\\]+')
          .map(text, {r'\"': '"', r'\\': '\\', '\\\n': ''}[?text].orValue(text)).join()
        : {r'\"': '"', r"\'": "'", r'\\': '\\', r'\ ': ' ', '\\\n': ''}[?part].orValue(part)).join()))
{{- end -}}

{{/*
Takes an annotation. Quotes stay literal if they are unbalanced, or if an option has unquoted JSON, as in
--liveness-probe={"exec":...}, because removing those quotes would corrupt the JSON.
*/}}
{{- define "tenure-inject.hasUsableQuotes" -}}
({{ include "tenure-inject.isValidCommand" . }} && !{{ . }}.matches(r'(^|\s)--?[a-z-]+(=|\s+)\{"'))
{{- end -}}
