# An interrupted run is never retried, because its work may have been done.
- { lock: report }
- { program: schedules, call: a, dueInMs: 0, maxHoldMs: 300 }
- { seen: held, call: a }
- { seen: lost, call: a }
- { program: fails, call: a }
- { seen: failed, call: a }
- { program: schedules, call: b, dueInMs: 0, retryFailed: true }
- { seen: skipped, call: b }
- { logs: interrupted }
