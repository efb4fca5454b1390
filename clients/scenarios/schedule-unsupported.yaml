# The address is that of a port without the lock API, so the call fails instead of waiting.
- { lock: report }
- { sidecar: lacks the lock API }
- { program: keeps a schedule, call: a, cron: "@daily" }
- { seen: failed, call: a }
- { logs: needs the lock API of tenure }
