# A run that has lost its lock is interrupted, although the function returns. The schedule continues, also if a
# check has reported the loss.
- { lock: report }
- { sidecar: holds, token: 7 }
- { plans: { run: { dueAt: 1767225600000, attemptsLeft: 0 } } }
- { program: keeps a schedule, call: a, cron: "@daily" }
- { seen: held, call: a, token: 7 }
- { sidecar: drains }
- { seen: lost, call: a, by: deadline }
- { program: checks the lock, call: a }
- { seen: not holding, call: a }
- { program: returns, call: a }
- { seen: release, token: 7, outcome: interrupted }
- { logs: 'job "report" was interrupted: its lock was lost', once: true }
- { asks: {} }
- { neverLogs: has failed }
- { neverLogs: has not succeeded }
