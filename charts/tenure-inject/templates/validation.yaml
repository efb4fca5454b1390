{{- /*
Rejects pods that request the sidecar but did not receive it, because each of them would act as the only replica. The
second policy checks Deployments and StatefulSets, so that `helm install` and `helm upgrade` report the error directly.
*/ -}}
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: tenure-inject
spec:
  matchConstraints:
    resourceRules:
      - { apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods] }
    objectSelector:
      matchExpressions: [{ key: tenure/inject, operator: Exists }]
  failurePolicy: Fail
  variables:
    - name: annotations
      expression: object.metadata.?annotations.orValue({})
    - name: wantsSingleton
      expression: {{ include "tenure-inject.wantsSingleton" "object.metadata.labels" | quote }}
  validations:
    - expression: object.spec.?initContainers.orValue([]).exists(each, each.name == 'tenure')
      messageExpression: >-
        'tenure/inject is "' + object.metadata.labels['tenure/inject'] + '", but the namespace ' + request.namespace
        + ' has no group of this name. To list its groups, run: kubectl -n ' + request.namespace
        + ' get podtemplates -l tenure/inject'
    - expression: |-
        !variables.wantsSingleton || !('tenure/command' in variables.annotations)
        || {{ include "tenure-inject.isValidCommand" "variables.annotations['tenure/command']" | indent 8 | trim }}
      message: {{ include "tenure-inject.invalidCommand" . | replace "\n" " " | quote }}
    - expression: >-
        !variables.wantsSingleton
        || object.spec.containers[0].?command.orValue(['']).exists(argument, argument == '/opt/tenure/tenure-run')
      message: {{ include "tenure-inject.noCommand" . | replace "\n" " " | quote }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: tenure-inject
spec:
  policyName: tenure-inject
  validationActions: [Deny]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: tenure-inject-early
spec:
  matchConstraints:
    resourceRules:
      - { apiGroups: [apps], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [deployments, statefulsets] }
  matchConditions:
    - name: requests-injection
      expression: "'tenure/inject' in object.spec.template.metadata.?labels.orValue({})"
    # Other updates must succeed even after the group is uninstalled. Foreground deletion, for example, ends with an
    # update that removes a finalizer.
    - name: changes-pod-template
      expression: request.operation == 'CREATE' || object.spec.template != oldObject.spec.template
  failurePolicy: Ignore # the policy for pods still enforces these rules
  variables:
    - name: labels
      expression: object.spec.template.metadata.labels
    - name: annotations
      expression: object.spec.template.metadata.?annotations.orValue({})
    - name: wantsSingleton
      expression: {{ include "tenure-inject.wantsSingleton" "variables.labels" | quote }}
    - name: account
      expression: object.spec.template.spec.?serviceAccountName.orValue('default')
  validations:
    # A group's release grants this permission to its service account, together with the sidecar's permissions.
    - expression: >-
        authorizer.serviceAccount(request.namespace, variables.account).group('').resource('podtemplates')
        .namespace(request.namespace).name(variables.labels['tenure/inject']).check('get').allowed()
      messageExpression: >-
        'tenure/inject is "' + variables.labels['tenure/inject'] + '", but the namespace ' + request.namespace
        + ' has no group of this name for the service account "' + variables.account + '". To create one, run: '
        + 'helm upgrade --install ' + variables.labels['tenure/inject'] + ' charts/tenure -n ' + request.namespace
        + ' --reuse-values --set inject=true,serviceAccount.name=' + variables.account
        + ' --set image.repository=<registry>/tenure'
    - expression: |-
        !variables.wantsSingleton || !('tenure/command' in variables.annotations)
        || {{ include "tenure-inject.isValidCommand" "variables.annotations['tenure/command']" | indent 8 | trim }}
      message: {{ include "tenure-inject.invalidCommand" . | replace "\n" " " | quote }}
    - expression: >-
        !variables.wantsSingleton || has(object.spec.template.spec.containers[0].command)
        || 'tenure/command' in variables.annotations
      message: {{ include "tenure-inject.noCommand" . | replace "\n" " " | quote }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: tenure-inject-early
spec:
  policyName: tenure-inject-early
  validationActions: [Deny]
