# A schedule passes its options and the latest cursor, and requests exactly the run that the sidecar plans. A denial
# is normal. The client then sleeps for as long as the plan specifies.
- { lock: reports/daily }
- { sidecar: denies a duplicate }
- { program: keeps a schedule, call: a, cron: "0/15 2 * * *", timeZone: Etc/GMT+1, attempts: 3, maxDelayMs: 60000 }
- { asks: { cron: "0/15 2 * * *", timeZone: Etc/GMT+1, attempts: 3, maxDelayMs: 60000 } }
- { plans: { run: { dueAt: 1767225600000, attemptsLeft: 2 } } }
- { until: { jobRequests: 1 } }
- { asks: {} }
- { job: { dueAt: 1767225600000, attemptsLeft: 2, keepMs: 20000 } }
- { sidecar: holds, token: 7 }
- { plans: { run: { dueAt: 1767226500000, attemptsLeft: 2 }, waitMs: 60000 } }
- { seen: held, call: a, token: 7, dueAt: 1767226500000 }
- { program: returns, call: a }
- { seen: release, token: 7, keepMs: null, outcome: succeeded }
- { quiet: 1500, requests: 0 }
