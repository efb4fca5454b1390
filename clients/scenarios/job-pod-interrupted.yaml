# In the pod of a Kubernetes Job, a call can take over the run that it has waited for. It fails if its own run is
# interrupted, although the function returns.
- { lock: nightly-report }
- { sidecar: is in the pod of a Job }
- { sidecar: denies a running run }
- { program: schedules, call: a, dueAt: 1767225600000, retryFailed: true }
- { logs: waiting for the result of job }
- { sidecar: holds, token: 7 }
- { seen: held, token: 7 }
- { sidecar: drains }
- { seen: lost, by: deadline }
- { program: returns, call: a }
- { seen: release, token: 7, outcome: interrupted }
- { seen: lock lost }
