{{- /*
Rejects a workload that asks to be a singleton in a way that would run its program in several pods. One that is already
in this state only gets the warning, so that it can still restart and upgrade.
*/ -}}
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: tenure-inject-singleton
spec:
  matchConstraints:
    resourceRules:
      - { apiGroups: [apps], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [deployments, statefulsets, daemonsets] }
  failurePolicy: Ignore
  variables:
    # For the new workload and, in an update, for the old one. The pods' label overrides a misplaced key.
    - name: runsUnlocked
      expression: |-
        (request.operation == 'CREATE' ? [object] : [object, oldObject]).map(each,
          dyn(each).spec.?replicas.orValue(2) > 1 && [each.spec.template].all(pod,
            !(pod.spec.containers + pod.spec.?initContainers.orValue([])).exists(container, container.name == 'tenure')
            && [pod.metadata.?labels.orValue({})].all(labels, 'tenure/singleton' in labels
              ? !('tenure/inject' in labels) && {{ include "tenure-inject.wantsSingleton" "labels" }}
              : [pod.metadata.?annotations.orValue({}), each.metadata.?labels.orValue({})].exists(keys,
                {{ include "tenure-inject.wantsSingleton" "keys" }}))))
  validations:
    - expression: "!variables.runsUnlocked[0] || variables.runsUnlocked.all(each, each) && request.operation == 'UPDATE'"
      message: The program would run in every pod. Give the pod template both labels tenure/inject and tenure/singleton. If it is no singleton, remove tenure/singleton, or set that pod label to "false".
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: tenure-inject-singleton
spec:
  policyName: tenure-inject-singleton
  validationActions: [Deny]
