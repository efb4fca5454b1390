# SIGTERM ends a `run` that is waiting for the lock.
- { program: runs }
- { quiet: 500 }
- { signal: SIGTERM }
- { seen: ended }
- { seen: exit, status: 0 }
