{{- /*
Rejects the change after which several pods of a singleton would run its program without the lock, or would each have
their own data. A workload that already has such a defect only gets the warning, so that it can restart, scale and upgrade.
*/ -}}

{{- /*
Takes the name of a variable that tells whether each of `versions` has a defect. One replica is harmless. Zero replicas
are not, because an autoscaler can raise them without an update of the workload.
*/ -}}
{{- define "tenure-inject.addsNoDanger" -}}
!variables.{{ . }}[0] || variables.replicas[0] == 1
|| request.operation == 'UPDATE' && variables.{{ . }}[1] && (variables.replicas[1] != 1 || variables.replicas[0] == 0)
{{- end -}}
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
    - name: pod
      expression: object.spec.template
    {{- include "tenure-inject.podVariables" . | nindent 4 }}
    # The new workload and, in an update, the old one.
    - name: versions
      expression: "request.operation == 'CREATE' ? [dyn(object)] : [dyn(object), dyn(oldObject)]"
    # A DaemonSet counts as several pods.
    - name: replicas
      expression: variables.versions.map(each, int(each.spec.?replicas.orValue(2)))
    # The pods' label overrides a misplaced key.
    - name: runsUnlocked
      expression: |-
        variables.versions.map(each, [each.spec.template].all(pod,
          !(pod.spec.containers + pod.spec.?initContainers.orValue([])).exists(container, container.name == 'tenure')
          && [pod.metadata.?labels.orValue({})].all(labels, 'tenure/singleton' in labels
            ? !('tenure/inject' in labels) && {{ include "tenure-inject.wantsSingleton" "labels" }}
            : [pod.metadata.?annotations.orValue({}), each.metadata.?labels.orValue({})].exists(keys,
              {{ include "tenure-inject.wantsSingleton" "keys" }}))))
    # An update may rename the program's container, so any container of the old version counts.
    - name: hasPerPodData
      expression: |-
        variables.versions.transformList(index, each,
          [each.spec.template.metadata.?labels.orValue({})].all(labels,
            'tenure/inject' in labels && {{ include "tenure-inject.wantsSingleton" "labels" }})
          && each.spec.template.spec.containers.exists(container, (index == 1 || container.name == variables.app.name)
            && container.?volumeMounts.orValue([]).exists(mount,
              each.spec.?volumeClaimTemplates.orValue([]).exists(claim, claim.metadata.name == mount.name))))
  validations:
    - expression: |-
        {{- include "tenure-inject.addsNoDanger" "runsUnlocked" | nindent 8 }}
      message: The program would run in every pod. Give the pod template both labels tenure/inject and tenure/singleton. If it is no singleton, remove tenure/singleton, or set that pod label to "false".
    - expression: |-
        {{- include "tenure-inject.addsNoDanger" "hasPerPodData" | nindent 8 }}
        || {{ include "tenure-inject.accepts" "per-pod-storage" }}
      message: Each pod has its own volume, so the next leader would not see the data. Use a ReadWriteMany claim instead of volumeClaimTemplates, or keep one replica. If the contents may be lost, set the annotation tenure/accept=per-pod-storage.
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: tenure-inject-singleton
spec:
  policyName: tenure-inject-singleton
  validationActions: [Deny]
