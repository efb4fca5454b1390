# Adds the sidecar and its supporting objects to a kustomization that contains exactly one StatefulSet or Deployment:
#
#   components: [../workload]
#
# The pods keep their service account, which receives the sidecar's permissions. The build fails unless they have a
# serviceAccountName, which may be `default`.
#
# Objects are named after the workload: the Service <name>-peers and the Secret <name>-peers-tls. Create the Secret
# yourself or with the cert-manager component. For several workloads, use ../group.
#
# Apply any namePrefix or nameSuffix in a base of the kustomization that uses this component. If the Service is renamed
# afterwards, its name no longer matches TENURE_SERVICE.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
components:
  - declare
  - ../group
