# Only the sidecar validates a schedule. Its rejection fails the call with its message.
- { lock: report }
- { rejects: query_invalid }
- { program: keeps a schedule, call: a, cron: "0 30 2 * * *" }
- { seenOneOf: [failed, invalid], call: a }
- { logs: the schedule must have five fields }
