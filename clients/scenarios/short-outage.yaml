# An outage of the sidecar that is shorter than the lease has no effect.
- { sidecar: holds, token: 7 }
- { program: runs }
- { seen: held, token: 7 }
- { sidecar: is unreachable }
- { quiet: 300 }
- { sidecar: recovers }
- { quiet: 4500 }
- { program: steps }
- { seen: step, token: 7 }
