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
- name: containerNames
  expression: variables.pod.spec.containers.map(each, string(each.name))
- name: isContainerKnown
  expression: variables.containerName == '' || variables.containerName in variables.containerNames
# A mesh may put its proxy first before any policy sees the pod, as `istioctl kube-inject` does.
- name: ownContainers
  expression: variables.containerNames.filter(name, !(name in ['istio-proxy', 'linkerd-proxy']))
# Webhooks run between the mutating policy and the others, and may insert or reorder containers. The mutating policy
# therefore records its choice by name.
- name: appIndex
  expression: |-
    variables.containerNames.indexOf((
      [variables.containerName, string(variables.annotations[?'tenure/wrapped-container'].orValue(''))]
        .filter(name, name in variables.containerNames)
      + variables.ownContainers + variables.containerNames
    )[0])
# The container of a singleton's program.
- name: app
  expression: variables.pod.spec.containers[variables.appIndex]
- name: usesNamedLock
  expression: variables.words['run-options'].exists(word, word.matches('^--?lock(=|$)'))
{{- end -}}

{{/* The labels and annotations that users set, without the prefix. */}}
{{- define "tenure-inject.labelKeys" -}}
['inject', 'singleton', 'locks-only', 'priority', 'verify-rollouts', 'max-members', 'eligible', 'promoted']
{{- end -}}

{{- define "tenure-inject.annotationKeys" -}}
['command', 'container', 'hooks', 'probes', 'relay', 'run-options', 'stop-signal']
{{- end -}}

{{/* Matches tenure's keys, and near misses of the prefix such as tenure.io/inject and tenure-singleton. */}}
{{- define "tenure-inject.keyPattern" -}}
r'(?i)^tenure(\.[a-z.]+)?/|^tenure[._-]?(inject|singleton)$'
{{- end -}}
