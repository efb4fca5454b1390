# An example application without the sidecar: three replicas of the example worker.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: worker
resources:
  - namespace.yaml
  - statefulset.yaml
configMapGenerator:
  - name: worker
    files: [worker.mjs]
    options:
      annotations: { kustomize.toolkit.fluxcd.io/substitute: disabled } # Flux cannot parse the template strings
