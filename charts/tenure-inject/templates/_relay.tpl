{{/*
CEL variables that interpret the annotation tenure/relay, a list of entries of the form [FROM:]PORT. They read `pod`, so
that the same rules apply to a pod and to a workload's pod template.

A policy for pods cannot see the Service, so PORT repeats the Service's targetPort. A name moves to a second port, on
which the relay always listens. A number stays, and the relay listens on it whenever the program does not.
*/}}
{{- define "tenure-inject.relayVariables" -}}
- name: relayText
  expression: variables.words['relay'].join(' ')
- name: tcpPorts
  expression: variables.app.?ports.orValue([]).filter(port, port.?protocol.orValue('TCP') == 'TCP')
# An invalid entry has 0 in `from` or `to`.
- name: routes
  expression: |-
    ({{ include "tenure-inject.isOff" "variables.relayText" }} ? [] : variables.relayText.findAll(r'[^\s,]+'))
    .transformList(i, entry, [entry.substring(entry.indexOf(':') + 1)].map(port, {
      'entry': dyn(entry),
      'name': dyn(port.matches('^[0-9]{1,5}$') ? '' : port),
      'to': dyn(port.matches('^[0-9]{1,5}$') ? int(port)
        : (variables.tcpPorts.filter(each, each.?name.orValue('') == port && port != '').map(each, int(each.containerPort)) + [0])[0]),
      'from': dyn(entry.matches('^[0-9]{1,5}(:|$)') ? int(entry.split(':')[0]) : entry.contains(':') ? 0 : 17400 + i)
    })[0])
# The ports that the pod's containers declare.
- name: takenPorts
  expression: |-
    (variables.pod.spec.containers + variables.pod.spec.?initContainers.orValue([]))
    .map(container, container.?ports.orValue([]).filter(port, port.?protocol.orValue('TCP') == 'TCP')
      .map(port, int(port.containerPort)))
- name: relayProblems
  expression: |-
    (size(variables.routes) == 0 || variables.wantsSingleton ? []
      : ['The annotation tenure/relay requires the label tenure/singleton, because the relay is part of tenure-run.'])
    + variables.routes.filter(route, [route.from, route.to].exists(port, port < 1 || port > 65535)).map(route,
      'The annotation tenure/relay contains "' + string(route.entry) + '": expected the targetPort of the Service, which is a '
      + 'number or the name of a TCP port of the container "' + string(variables.app.name) + '". The container has these names: ['
      + variables.tcpPorts.filter(port, has(port.name)).map(port, string(port.name)).join(', ') + '].')
    + variables.routes.filter(route, size(variables.routes.filter(other,
        other.from == route.from || (route.name != '' && other.name == route.name))) > 1
      || (route.from != route.to && variables.takenPorts.exists(ports, int(route.from) in ports))).map(route,
      'The annotation tenure/relay contains "' + string(route.entry) + '", which is repeated, or whose port ' + string(route.from)
      + ' is in use. To select a different port for the relay, write it in front, as in "18000:http".')
{{- end -}}

{{/*
The patches that add the relay to the program's container. A lifecycle hook is meant for the program in its own pod, so it
must not follow a port name to the relay. The startup probe keeps the pod out of its Services until the relay listens.
The group's NetworkPolicy selects the label.
*/}}
{{- define "tenure-inject.relayPatches" -}}
(has(variables.app.ports) ? [] : [JSONPatch{op: 'add', path: variables.appPath + '/ports', value: []}])
+ variables.app.?ports.orValue([]).transformList(i, port,
  has(port.name) && variables.routes.exists(route, route.name == port.name && route.from != route.to),
  JSONPatch{op: 'remove', path: variables.appPath + '/ports/' + string(i) + '/name'})
+ variables.routes.filter(route, route.from != route.to).map(route, JSONPatch{
  op: 'add', path: variables.appPath + '/ports/-', value: {'name': route.name, 'containerPort': route.from}
})
+ ['postStart', 'preStop'].filter(hook, variables.app.?lifecycle[?hook].?httpGet.?port.orValue('') in variables.portNumbers)
  .map(hook, JSONPatch{
    op: 'replace', path: variables.appPath + '/lifecycle/' + hook + '/httpGet/port',
    value: variables.portNumbers[variables.app.lifecycle[hook].httpGet.port]
  })
+ [
  JSONPatch{op: 'add', path: '/metadata/labels/tenure~1relay', value: 'true'},
  JSONPatch{op: 'add', path: variables.appPath + '/ports/-', value: variables.run.ports[0]},
  JSONPatch{op: 'add', path: variables.appPath + '/startupProbe', value: variables.run.startupProbe}
]
{{- end -}}
