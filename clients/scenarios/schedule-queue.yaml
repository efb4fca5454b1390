# Schedules share a few connections. The wait for one of them does not count toward the timeout of a request.
- { sidecar: responds slowly }
- { plans: { waitMs: 60000 }, lock: job-$N, times: 5 }
- { program: keeps a schedule, call: c$N, lock: job-$N, cron: "@daily", times: 5 }
- { until: plan sent, lock: job-$N, times: 5 }
- { quiet: 3000 }
- { neverLogs: "http://127.0.0.1:" }
