{{/*
CEL variables that every policy derives from the variable `pod`, which is a pod or a workload's pod template.
*/}}
{{- define "tenure-inject.podVariables" -}}
- name: labels
  expression: variables.pod.?metadata.?labels.orValue({})
- name: annotations
  expression: variables.pod.?metadata.?annotations.orValue({})
- name: wantsSingleton
  expression: {{ include "tenure-inject.wantsSingleton" "variables.labels" | quote }}
# Each annotation is split like tenure/command, so that quotes have one meaning.
- name: words
  expression: |-
    {{ include "tenure-inject.annotationKeys" . }}.transformMapEntry(i, key, {key:
      [string(variables.annotations[?('tenure/' + key)].orValue(''))].map(line,
        {{ include "tenure-inject.hasUsableQuotes" "line" | indent 8 | trim }}
        ? {{ include "tenure-inject.parseCommand" "line" | indent 8 | trim }}
        : line.findAll(r'\S+'))[0]
    })
- name: containerName
  expression: variables.words['container'].join(' ')
- name: namedContainers
  expression: variables.pod.spec.containers.transformList(i, each, each.name == variables.containerName, i)
- name: isContainerKnown
  expression: variables.containerName == '' || size(variables.namedContainers) > 0
- name: appIndex
  expression: (variables.namedContainers + [0])[0]
# The container of a singleton's program.
- name: app
  expression: variables.pod.spec.containers[variables.appIndex]
- name: usesNamedLock
  expression: variables.words['run-options'].exists(word, word.matches('^--?lock(=|$)'))
{{- end -}}

{{/* The labels and annotations that users set, without the prefix. */}}
{{- define "tenure-inject.labelKeys" -}}
['inject', 'singleton', 'locks-only', 'priority', 'verify-rollouts']
{{- end -}}

{{- define "tenure-inject.annotationKeys" -}}
['command', 'container', 'hooks', 'probes', 'relay', 'run-options', 'stop-signal']
{{- end -}}

{{/* Matches tenure's keys, and near misses of the prefix such as tenure.io/inject and tenure-singleton. */}}
{{- define "tenure-inject.keyPattern" -}}
r'(?i)^tenure(\.[a-z.]+)?/|^tenure[._-]?(inject|singleton)$'
{{- end -}}
