# `run` does not retry a permanent error. A client that retried would acquire the lock here.
- { lock: mails }
- { rejects: lock_invalid, once: true }
- { sidecar: holds, token: 7 }
- { program: runs }
- { seenOneOf: [failed, invalid, unknown] }
