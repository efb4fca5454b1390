# In the pod of a Kubernetes Job, a call waits while its occurrence runs elsewhere, and fails if that run fails.
- { lock: nightly-report }
- { sidecar: is in the pod of a Job }
- { sidecar: denies a running run }
- { program: tries, dueAt: 1767225600000 }
- { until: { jobRequests: 3 } }
- { logs: waiting for the result of job, once: true }
- { sidecar: denies a failed run }
- { seen: unknown }
- { logs: this occurrence has already failed in app-0 }
