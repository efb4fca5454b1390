# A fake runs an occurrence only on request, and the request returns when that run has ended. Each occurrence runs once.
- { lock: report }
- { program: keeps a schedule, call: a, cron: "* * * * *" }
- { program: runs the schedule, dueAt: 1767225600000 }
- { seen: held, call: a, dueAt: 1767225600000 }
- { quiet: 200 }
- { program: returns, call: a }
- { seen: occurrence ended }
- { program: runs the schedule, dueAt: 1767225600000 }
- { seen: occurrence ended }
# Without a due time, each request is a new occurrence. An error is logged, and the schedule continues.
- { program: runs the schedule }
- { seen: held, call: a }
- { program: fails, call: a }
- { seen: occurrence ended }
- { logs: rejected by the store }
- { program: runs the schedule }
- { seen: held, call: a }
