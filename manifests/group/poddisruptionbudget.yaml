apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: app-peers
  labels: { tenure/group: app }
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      tenure/group: app
    # One pod of a Job or DaemonSet, even a completed one, would block all evictions, because its owner has no scale.
    matchExpressions:
      - { key: batch.kubernetes.io/job-name, operator: DoesNotExist }
      - { key: pod-template-generation, operator: DoesNotExist }
