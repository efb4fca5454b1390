# For pods that can all be lost at once, as on spot instances or with a single replica. Their replacements lead after
# 30 s instead of 2 to 5 minutes. In return, the locks survive an API server outage of only 16 s. Read
# docs/operations/production.md#preset-for-spot-instances-and-single-replicas first.
#
#   helm install app charts/tenure -f charts/tenure/values-spot.yaml
lease:
  groupDuration: 30s
