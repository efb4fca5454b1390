# Like ../workload, but creates a ServiceAccount with the workload's name, and replaces the account of the pods with it.
# The pods lose the permissions and the cloud identity of their previous account, so new kustomizations use ../workload.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
components:
  - workload
  - ../group
