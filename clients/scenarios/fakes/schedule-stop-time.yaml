# A stop time that is too long for the lease fails the call before any run is due. This one exceeds that of every fake.
- { lock: report }
- { program: keeps a schedule, call: a, cron: "@daily", stopMs: 2000000000000 }
- { seenOneOf: [failed, invalid], call: a }
- { logs: the lease is too short }
