# The lock limit fails a try immediately, with the cause. A client that retried would acquire the lock here.
- { lock: nightly-report }
- { rejects: too_many_locks, once: true }
- { sidecar: holds, token: 7 }
- { program: tries }
- { seen: unknown }
- { logs: too_many_locks, once: true }
