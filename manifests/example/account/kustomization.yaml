# The application in ../../base, with a service account of its own.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../base
  - serviceaccount.yaml
patches:
  - target: { kind: StatefulSet }
    patch: |-
      kind: StatefulSet
      metadata: { name: worker }
      spec: { template: { spec: { serviceAccountName: worker } } }
