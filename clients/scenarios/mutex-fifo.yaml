# A mutex and the slot requests of a semaphore have FIFO order, including after a reconnect. An election does not.
- { transport: session, versions: [0.6.0] }
- { program: locks, call: a, lock: orders/1 }
- { until: { waiters: 1, fifoWaiters: 1 } }
- { program: locks, call: b, lock: exports, permits: 3, timeoutMs: 600000 }
- { until: { waiters: 4, fifoWaiters: 4 } }
- { program: elects, lock: workers/1 }
- { until: { waiters: 5, fifoWaiters: 4 } }
- { sidecar: drops connections }
- { until: { sessionRequests: 2, waiters: 5, fifoWaiters: 4 } }
# The resume of a hold does not queue, so `fifo` would be a protocol violation.
- { sidecar: holds, lock: orders/1, token: 7 }
- { seen: held, call: a, lock: orders/1, token: 7 }
- { sidecar: drops connections }
- { until: { sessionRequests: 3, waiters: 4, fifoWaiters: 3 } }
- { program: returns, call: a }
- { seen: [release, returned], call: a, lock: orders/1, token: 7 }
