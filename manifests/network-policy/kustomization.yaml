# Allows the pods of the group to reach each other's peer port. The policy also blocks every port of these pods that no
# other policy allows, including your application's ports, so use it only in default-deny namespaces. List this component
# after the workload or group component.
#
#   components: [../workload, ../network-policy]
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - networkpolicy.yaml
replacements:
  - source: { kind: TenureGroup, fieldPath: metadata.name }
    targets:
      - select: { kind: NetworkPolicy, name: app-peers }
        fieldPaths:
          - metadata.labels.tenure/group
          - spec.podSelector.matchLabels.tenure/group
          - spec.ingress.0.from.0.podSelector.matchLabels.tenure/group
      # Replace names last, because the other replacements select objects by their original names.
      - select: { kind: NetworkPolicy, name: app-peers }
        fieldPaths: [metadata.name]
        options: { delimiter: "-", index: 0 }
