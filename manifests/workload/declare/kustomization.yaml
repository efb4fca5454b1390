# Declares the only workload as a group of the same name, with the service account of its pods.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - group.yaml
patches:
  - target: { group: apps }
    patch: |-
      kind: StatefulSet
      metadata: { name: app, labels: { tenure/member: "true" } }
replacements:
  - source: { group: apps, fieldPath: spec.template.spec.serviceAccountName }
    targets:
      - select: { kind: TenureGroup }
        fieldPaths: [subjects.0.name]
  - source: { group: apps, fieldPath: metadata.name }
    targets:
      - select: { kind: TenureGroup }
        fieldPaths: [metadata.name]
