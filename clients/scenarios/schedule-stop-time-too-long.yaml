# Each plan states the lease, so a stop time that is too long fails the call before any run is due.
- { lock: report }
- { program: keeps a schedule, call: a, cron: "@daily", stopMs: 2000 }
- { seenOneOf: [failed, invalid], call: a }
- { logs: the lease is too short }
