apiVersion: v2
name: tenure
description: A sidecar for leader election and distributed locks on Kubernetes
type: application
# version is the chart's version. appVersion is the sidecar's version and the default image tag.
version: 0.21.0
appVersion: 0.21.0
kubeVersion: ">=1.25.0-0"
keywords: [leader-election, lease, fencing, lock, raft, sidecar]
annotations:
  category: Infrastructure
  licenses: Apache-2.0
