# SIGTERM withdraws the request for a run that has not started, so that another pod runs the occurrence.
- { lock: report }
- { sidecar: awaits an election }
- { plans: { run: { dueAt: 1767225600000, attemptsLeft: 0 } } }
- { program: keeps a schedule, call: a, cron: "@daily" }
- { until: { jobRequests: 1 } }
- { signal: SIGTERM }
- { seen: ended, call: a }
- { seen: exit, status: 0 }
