# Pending requests complete continuously, so a try retries this error. If the error persists, the failure names it.
- { lock: nightly-report, transport: polling }
- { rejects: too_many_waiters }
- { program: tries, keepMs: 12000 }
- { seen: unknown }
- { logs: too_many_waiters, once: true }
