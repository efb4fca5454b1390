# The function returns while it holds the lock, which ends `run`. The address has no scheme and a trailing slash.
- { address: "127.0.0.1:PORT/" }
- { sidecar: holds, token: 7 }
- { program: runs }
- { seen: held, token: 7 }
- { program: returns }
- { seen: release, token: 7, connections: 0, expiring: false, failed: false }
- { seen: ended }
- { seen: exit, status: 0 }
