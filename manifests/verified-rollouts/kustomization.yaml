# Turns on verified rollouts for the group's Deployments and StatefulSets. List this component after the workload or
# group component.
#
#   components: [../workload, ../verified-rollouts]
#
# To exempt a workload, give it the label tenure/verify-rollouts=false in its own metadata.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target: { kind: Deployment|StatefulSet, labelSelector: "tenure/member=true,tenure/verify-rollouts!=false" }
    patch: |-
      kind: StatefulSet
      metadata: { name: app }
      spec: { template: { metadata: { labels: { tenure/verify-rollouts: "true" } } } }
  # The pods of a failed revision stay unready, and must not block a node drain.
  - target: { kind: PodDisruptionBudget, name: .*-peers }
    patch: |-
      kind: PodDisruptionBudget
      metadata: { name: app-peers }
      spec: { unhealthyPodEvictionPolicy: AlwaysAllow }
