{{- /*
Rejects a relay that cannot work, because the Service would refuse connections without it. For a pod, inject.yaml has
found the problem, and has recorded it in an annotation because a mutating policy cannot reject. A workload is checked
directly, so that `helm install` and `helm upgrade` report the error.
*/ -}}
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: tenure-inject-relay
  {{- include "tenure-inject.kept" . | nindent 2 }}
spec:
  matchConstraints:
    resourceRules:
      - { apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods] }
    objectSelector:
      matchExpressions: [{ key: tenure/inject, operator: Exists }]
  failurePolicy: Fail
  validations:
    - expression: "!('tenure/relay-error' in object.metadata.?annotations.orValue({}))"
      messageExpression: string(object.metadata.annotations['tenure/relay-error'])
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: tenure-inject-relay
  {{- include "tenure-inject.kept" . | nindent 2 }}
spec:
  policyName: tenure-inject-relay
  validationActions: [Deny]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: tenure-inject-relay-early
spec:
  matchConstraints:
    resourceRules:
      - { apiGroups: [apps], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [deployments, statefulsets] }
  matchConditions:
    - name: requests-injection
      expression: "'tenure/inject' in object.spec.template.metadata.?labels.orValue({})"
    - name: changes-pod-template
      expression: request.operation == 'CREATE' || object.spec.template != oldObject.spec.template
  failurePolicy: Ignore # the policy for pods still enforces these rules
  variables:
    - name: pod
      expression: object.spec.template
    {{- include "tenure-inject.podVariables" . | nindent 4 }}
    {{- include "tenure-inject.relayVariables" . | nindent 4 }}
  validations:
    - expression: size(variables.relayProblems) == 0
      messageExpression: variables.relayProblems[0]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: tenure-inject-relay-early
spec:
  policyName: tenure-inject-relay-early
  validationActions: [Deny]
