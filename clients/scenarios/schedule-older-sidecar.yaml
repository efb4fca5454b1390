# A call that has never had a plan fails if the sidecar lacks the route.
- { lock: report }
- { sidecar: is older }
- { program: keeps a schedule, call: a, cron: "@daily" }
- { seen: failed, call: a }
- { logs: schedule needs a sidecar of tenure }
