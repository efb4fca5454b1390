# A call also times out if the sidecar is unreachable, and is not sent once the sidecar has recovered.
- { lock: orders/7 }
- { sidecar: is unreachable }
- { sidecar: holds, token: 7 }
- { program: locks, call: a, timeoutMs: 700 }
- { seen: timed out, call: a }
- { logs: sidecar }
- { sidecar: recovers }
- { program: locks, call: b }
- { seen: held, call: b, token: 7 }
