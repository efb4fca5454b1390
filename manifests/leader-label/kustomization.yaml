# Gives the leader's pod the label tenure/leader=true and a pod deletion cost. List this component after the workload or
# group component.
#
#   components: [../workload, ../leader-label]
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - rights.yaml
patches:
  - target: { group: apps, labelSelector: tenure/member=true }
    patch: |-
      kind: StatefulSet
      metadata: { name: app }
      spec:
        template:
          spec:
            initContainers:
              - name: tenure
                env:
                  - { name: TENURE_LEADER_LABEL, value: "true" }
                  - { name: TENURE_LEADER_DELETION_COST, value: "1000" }
replacements:
  - source: { kind: TenureGroup, fieldPath: subjects }
    targets:
      - select: { kind: RoleBinding, name: app-leader-label }
        fieldPaths: [subjects]
  - source: { kind: TenureGroup, fieldPath: metadata.name }
    targets:
      - select: { kind: RoleBinding, name: app-leader-label }
        fieldPaths: [roleRef.name]
        options: { delimiter: "-", index: 0 }
      - select: { name: app-leader-label }
        fieldPaths: [metadata.labels.tenure/group]
      # Replace names last, because the other replacements select objects by their original names.
      - select: { name: app-leader-label }
        fieldPaths: [metadata.name]
        options: { delimiter: "-", index: 0 }
