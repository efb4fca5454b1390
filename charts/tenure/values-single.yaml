# A single pod, for development or for a single-replica application that needs fencing tokens.
#
#   helm install app charts/tenure -f charts/tenure/values-single.yaml
replicas: 1
# A single pod has no quorum to preserve during a node drain.
podDisruptionBudget:
  enabled: false
sidecar:
  resources:
    requests:
      cpu: 10m
      memory: 80Mi
