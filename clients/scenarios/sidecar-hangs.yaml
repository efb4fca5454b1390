# The sidecar hangs during a step. The step times out before the last deadline.
- { sidecar: holds, token: 7 }
- { program: runs }
- { seen: held, token: 7 }
- { program: steps }
- { seen: step, token: 7 }
- { sidecar: hangs }
- { seen: [time is up, lost], by: deadline }
- { program: steps }
- { seen: no step }
- { program: returns }
- { quiet: 300 }
# The sidecar still has token 7, but the function is never called twice under one token.
- { sidecar: recovers }
- { seen: release, token: 7, expiring: true }
- { sidecar: holds, token: 9 }
- { seen: held, token: 9 }
