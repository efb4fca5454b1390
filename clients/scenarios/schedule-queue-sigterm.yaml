# Beside a hung sidecar, these requests would time out in turn for at least 30 s. A stopping process does not wait.
- { plans: { waitMs: 1000 }, lock: job-$N, times: 40 }
- { program: keeps a schedule, call: c$N, lock: job-$N, cron: "@daily", times: 40 }
- { until: plan sent, lock: job-$N, times: 40 }
- { quiet: 200 }
- { sidecar: hangs }
- { quiet: 1500 }
- { signal: SIGTERM }
- { seen: ended, within: 2500, times: 39 }
# A request in progress may time out first.
- { seen: ended, within: 5000 }
- { seen: exit, status: 0, within: 5000 }
