# No sidecar responds at the address. The client logs the address within seconds, and keeps retrying.
- { sidecar: is unreachable }
- { program: runs }
- { logs: "http://127.0.0.1:", once: true }
- { sidecar: recovers }
- { sidecar: holds, token: 7 }
- { seen: held, token: 7 }
