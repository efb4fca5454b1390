# The maximum hold time also ends the extension of a drain.
- { sidecar: holds, token: 7 }
- { program: runs, maxHoldMs: 1500 }
- { seen: held, token: 7 }
- { sidecar: drains, drainTimeoutMs: 60000 }
- { seen: lost }
- { seen: exit, status: 1 }
