# The function does not return during a drain that the sidecar does not extend. The client requests an extension only
# once, never releases the lock, and exits at the deadline.
- { sidecar: holds, token: 7 }
- { program: runs }
- { seen: held, token: 7 }
- { program: steps }
- { seen: step }
- { sidecar: drains }
- { seen: lost, by: deadline }
- { seen: time is up, by: deadline }
- { seen: exit, status: 1, after: deadline }
- { until: { extensions: 1 } }
- { logs: TENURE_DRAIN_TIMEOUT }
