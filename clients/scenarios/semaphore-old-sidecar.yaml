# With an old sidecar, a call queues for every slot, keeps the first grant, and withdraws its other requests.
- { lock: exports, versions: [0.6.0] }
- { program: locks, call: a, permits: 3 }
- { until: { waiters: 3 } }
- { sidecar: holds, lock: exports/1, token: 7 }
- { seen: held, call: a, lock: exports/1, token: 7 }
- { until: { waiters: 0 } }
# With a timeout of 0, the call tries each slot.
- { program: locks, call: b, permits: 3, timeoutMs: 0 }
- { seen: timed out, call: b }
- { sidecar: holds, lock: exports/2, token: 8 }
- { program: locks, call: c, permits: 3, timeoutMs: 0 }
- { seen: held, call: c, lock: exports/2, token: 8 }
- { program: returns, call: a }
- { seen: [release, returned], call: a, lock: exports/1, token: 7 }
- { program: returns, call: c }
- { seen: [release, returned], call: c, lock: exports/2, token: 8 }
# One permit is the plain lock, and the limit is 64.
- { sidecar: holds, token: 9 }
- { program: locks, call: d, permits: 1 }
- { seen: held, call: d, lock: exports, token: 9 }
- { program: returns, call: d }
- { seen: [release, returned], call: d, lock: exports }
- { program: locks, call: e, permits: 65 }
- { seen: invalid, call: e }
# If several slots are granted, the call keeps only one.
- { sidecar: holds, lock: exports/$N, token: 10, times: 3 }
- { program: locks, call: f, permits: 3 }
- { seen: held, call: f, token: 10, ignoring: release }
- { until: { holds: 1, waiters: 0 } }
- { program: returns, call: f }
- { seen: returned, call: f, ignoring: release }
- { until: { holds: 0, waiters: 0 } }
