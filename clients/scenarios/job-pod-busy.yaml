# In the pod of a Kubernetes Job, a call fails if another run has the lock.
- { lock: nightly-report }
- { sidecar: is in the pod of a Job }
- { sidecar: denies }
- { program: tries, dueAt: 1767225600000 }
- { seen: unknown }
