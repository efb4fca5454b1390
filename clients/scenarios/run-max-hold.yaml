# After the maximum hold time, the client signals the loss and stops renewing. It releases the lock only when the
# function has returned, and then waits for the lock again.
- { lock: mails }
- { sidecar: holds, token: 7 }
- { program: runs, maxHoldMs: 700 }
- { seen: held, token: 7 }
- { seen: lost }
- { until: abandoned }
- { quiet: 200 }
- { program: returns }
- { seen: release, token: 7 }
- { sidecar: holds, token: 9 }
- { seen: held, token: 9 }
