# Placeholders in a CronJob, whose pod template has a different path. kustomization.yaml fills them in.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: app
spec:
  jobTemplate:
    spec:
      template:
        metadata:
          labels:
            tenure/group: app
          annotations:
            cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes: tenure-data
        spec:
          initContainers: [{ name: tenure }]
          volumes: [{ name: tenure-data }, { name: tenure-token }, { name: tenure-tls }]
