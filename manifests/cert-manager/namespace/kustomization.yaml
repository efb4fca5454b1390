# Gives the group the namespace of its only workload.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
replacements:
  - source: { group: apps, fieldPath: metadata.namespace }
    targets:
      - select: { kind: TenureGroup }
        fieldPaths: [metadata.namespace]
        options: { create: true }
