apiVersion: v2
name: tenure-inject
description: Admission policies that inject the tenure sidecar into labeled pods
type: application
# Matches the version of the tenure chart.
version: 0.21.0
appVersion: 0.21.0
kubeVersion: ">=1.34.0-0"
keywords: [leader-election, sidecar, admission]
annotations:
  category: Infrastructure
  licenses: Apache-2.0
