# Obtains the peer certificates from cert-manager, using a dedicated CA. List it after the workload component.
# The workload's namespace must already be set, because it is part of the certificate's DNS names.
#
#   components: [../workload, ../cert-manager]
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
components:
  - namespace
  - ../group-cert-manager
