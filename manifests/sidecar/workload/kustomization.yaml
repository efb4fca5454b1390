# Declares the only workload as a group of the same name, with a service account of that name.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - group.yaml
patches:
  - target: { group: apps }
    patch: |-
      kind: StatefulSet
      metadata: { name: app, labels: { tenure/member: "true" } }
      spec: { template: { spec: { serviceAccountName: app } } }
replacements:
  - source: { group: apps, fieldPath: metadata.name }
    targets:
      - select: { group: apps }
        fieldPaths: [spec.template.spec.serviceAccountName]
      - select: { kind: TenureGroup }
        fieldPaths: [metadata.name, subjects.0.name]
      - select: { kind: ServiceAccount, name: app }
        fieldPaths: [metadata.name]
