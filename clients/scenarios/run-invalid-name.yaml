# `run` rejects an invalid name without sending it.
- { lock: "mails\tout", transport: session }
- { program: runs }
- { seen: invalid }
- { seen: exit, status: 0 }
