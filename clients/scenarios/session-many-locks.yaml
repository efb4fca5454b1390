# Many locks share one connection and one stream of renewals. After a reconnect, the client resumes each hold with its
# token and repeats the request that was waiting. A renewal without any time does not move the deadline back.
- { sidecar: denies, lock: busy }
- { sidecar: grants all, token: 7 }
- { program: locks, call: w, lock: busy }
- { program: locks, call: c$N, lock: orders/$N, times: 30 }
- { seen: held, times: 30 }
- { until: { sessionRequests: 1, holds: 30, waiters: 1 } }
- { sidecar: drops connections }
- { until: { sessionRequests: 2, holds: 30, waiters: 1 } }
- { quiet: 500 }
- { sidecar: is about to expire }
- { quiet: 4000, renewals: [2, 25] }
- { sidecar: holds, lock: busy, token: 99 }
- { seen: held, call: w, token: 99 }
- { program: returns, call: c$N, times: 30 }
- { seen: returned, ignoring: release, times: 30 }
- { until: { sessionRequests: 2, holds: 1 } }
