# The application in ../base, with the sidecar and certificates from cert-manager:
#
#   kubectl apply -k manifests/example
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - account
components:
  - ../workload
  - ../cert-manager
# Creates the components' objects in the application's namespace.
namespace: worker
# `newName` selects the repository from which the nodes pull the image.
images:
  - name: tenure
    newTag: 0.21.0
