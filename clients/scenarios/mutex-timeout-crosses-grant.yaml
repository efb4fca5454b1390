# A call times out while its grant is in flight. The client releases the lock, and the body never runs.
- { lock: orders/7 }
- { sidecar: withholds grants }
- { sidecar: holds, token: 7 }
- { program: locks, call: a, timeoutMs: 1500 }
- { seen: [release, timed out], call: a, token: 7, kept: false }
- { quiet: 300 }
