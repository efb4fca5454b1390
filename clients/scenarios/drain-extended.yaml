# In a planned handover, the function may take longer than a lease to stop. The client extends the deadline, also across
# a short outage, and starts no further step.
- { sidecar: holds, token: 7 }
- { program: runs }
- { seen: held, token: 7 }
- { sidecar: drains, drainTimeoutMs: 60000 }
- { seen: lost, by: deadline }
- { sidecar: is unreachable }
- { quiet: 300 }
- { sidecar: recovers }
- { quiet: 4500 }
- { program: steps }
- { seen: no step, by: deadline }
- { program: returns }
- { seen: release, token: 7, expiring: false }
- { sidecar: holds, token: 9 }
- { seen: held, token: 9 }
