# `run` logs the lock limit once, and retries until the request is accepted.
- { lock: mails }
- { rejects: too_many_locks }
- { sidecar: holds, token: 7 }
- { program: runs }
- { logs: too_many_locks, once: true }
- { quiet: 500 }
- { sidecar: accepts requests }
- { seen: held, token: 7 }
- { logs: too_many_locks, once: true }
