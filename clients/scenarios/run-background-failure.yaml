# `hold.fail` stops the function, and reports the failure to the sidecar, also across a short outage. The client extends
# the handover that follows until the function has returned. `run` then propagates the error.
- { sidecar: holds, token: 7 }
- { program: runs }
- { seen: held, token: 7 }
- { sidecar: is unreachable }
- { program: reports a failure }
- { seen: lost }
- { quiet: 200 }
- { sidecar: recovers }
- { until: { failures: 1 } }
- { sidecar: drains, drainTimeoutMs: 60000 }
- { quiet: 4500 }
- { program: returns }
- { seen: release, token: 7, connections: 0, failed: true, by: deadline }
- { seen: failed }
- { seen: exit, status: 0 }
- { until: { failures: 1 } }
