# The function fails, for example because a store rejects its token. The client releases the lock and propagates the
# error.
- { sidecar: holds, token: 7 }
- { program: runs }
- { seen: held, token: 7 }
- { program: fails }
- { seen: release, token: 7, connections: 0, failed: true }
- { seen: failed }
- { seen: exit, status: 0 }
