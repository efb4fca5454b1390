# The sidecar is replaced with one that would ignore `permits`, so a waiting call requests each slot instead.
- { lock: exports, transport: session }
- { program: locks, call: a, permits: 3 }
- { until: { waiters: 1, semaphoreWaiters: 1 } }
- { sidecar: is downgraded }
- { until: { waiters: 3, fifoWaiters: 3, semaphoreWaiters: 0 } }
- { sidecar: holds, lock: exports/1, token: 7 }
- { seen: held, call: a, lock: exports/1, token: 7 }
