# In the pod of a Kubernetes Job, a call is skipped only once its occurrence has succeeded.
- { lock: nightly-report }
- { sidecar: is in the pod of a Job }
- { sidecar: denies a running run }
- { program: tries, dueAt: 1767225600000 }
- { quiet: 1500 }
- { sidecar: denies a duplicate }
- { seen: skipped }
