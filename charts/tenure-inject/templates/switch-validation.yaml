{{- /*
Rejects an update after which several copies of a singleton's program could run: one that turns the singleton on or
off, or moves it to another group. The old pods and the new ones do not exclude each other.
*/ -}}
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: tenure-inject-switch
spec:
  matchConstraints:
    resourceRules:
      - { apiGroups: [apps], apiVersions: [v1], operations: [UPDATE], resources: [deployments, statefulsets, daemonsets] }
  matchConditions:
    - name: involves-injection
      expression: "[object, oldObject].exists(each, 'tenure/inject' in each.spec.template.metadata.?labels.orValue({}))"
  failurePolicy: Ignore
  variables:
    # The group in which the program is a singleton before and after the update, or an empty string. A template that
    # already contains the sidecar and tenure-run names its group in another label.
    - name: groups
      expression: |-
        [oldObject, object].map(each, each.spec.template).map(pod, [pod.metadata.?labels.orValue({})].map(labels,
          'tenure/inject' in labels ? ({{ include "tenure-inject.wantsSingleton" "labels" }} ? string(labels['tenure/inject']) : '')
          : pod.spec.containers.exists(each, '/opt/tenure/tenure-run' in each.?command.orValue([]))
            ? string(labels[?'tenure/group'].orValue('')) : '')[0])
    - name: oldReplicas
      expression: "[int(oldObject.spec.replicas), int(oldObject.?status.?replicas.orValue(0))].max()"
    # A Deployment scales its old pods before it recreates them, so the update must not add replicas.
    - name: stopsOldPodsFirst
      expression: |-
        variables.oldReplicas == 0 || object.spec.replicas <= variables.oldReplicas
          && (request.kind.kind == 'StatefulSet' ? variables.oldReplicas == 1 : object.spec.strategy.type == 'Recreate')
    - name: isSafe
      expression: |-
        request.kind.kind != 'DaemonSet' && (object.spec.replicas == 0
          || variables.stopsOldPodsFirst && (variables.groups[1] != '' || object.spec.replicas == 1))
  validations:
    - expression: >-
        variables.groups[0] == variables.groups[1] || variables.isSafe || {{ include "tenure-inject.accepts" "switch" }}
      messageExpression: >-
        'This update ' + (variables.groups[0] == '' ? 'turns the singleton on' : variables.groups[1] == ''
        ? 'turns the singleton off' : 'moves the singleton to another group')
        + ' while several copies of the program can run, which can corrupt their data. '
        + (request.kind.kind == 'DaemonSet' ? 'Delete the DaemonSet with --cascade=foreground, and create it again.'
        : 'Scale the workload to zero first. When its pods are gone, repeat the update'
        + (variables.groups[1] == '' ? ' with one replica.' : '.'))
        + ' If the copies cannot harm each other, set the annotation tenure/accept=switch for this update.'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: tenure-inject-switch
spec:
  policyName: tenure-inject-switch
  validationActions: [Deny]
