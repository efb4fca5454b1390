# `tryRun` rejects an invalid name without sending it.
- { lock: "nightly\nreport", transport: session }
- { program: tries }
- { seen: invalid }
- { seen: exit, status: 0 }
