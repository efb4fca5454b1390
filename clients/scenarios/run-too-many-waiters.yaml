# `run` logs the limit on pending requests, and retries.
- { rejects: too_many_waiters, once: true }
- { sidecar: holds, token: 7 }
- { program: runs }
- { seen: held, token: 7 }
- { logs: too_many_waiters, once: true }
