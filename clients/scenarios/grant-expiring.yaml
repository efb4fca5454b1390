# The first grant has no time left. That does not mean that the lease is too short, so the client polls again.
- { sidecar: is about to expire }
- { sidecar: holds, token: 7 }
- { program: runs }
- { seen: held, token: 7 }
- { program: steps }
- { seen: step, token: 7 }
