# `tryRun` does not retry a permanent error. A client that retried would acquire the lock here.
- { lock: nightly-report }
- { rejects: lock_invalid, once: true }
- { sidecar: holds, token: 7 }
- { program: tries }
- { seenOneOf: [failed, invalid, unknown] }
