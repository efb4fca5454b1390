# The sidecar closes every connection that is reused. The client reconnects, and keeps the lock.
- { sidecar: closes reused connections }
- { sidecar: holds, token: 7 }
- { program: runs }
- { seen: held, token: 7 }
- { quiet: 4500 }
- { program: steps }
- { seen: step, token: 7 }
