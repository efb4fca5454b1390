# Callers of one process acquire the lock in order. The result or error of each body reaches its caller, and the lock is
# released without a keep time. The mutex installs no signal handler, so SIGTERM terminates the process.
- { lock: orders/7 }
- { sidecar: holds, token: 7 }
- { program: locks, call: a }
- { seen: held, call: a, lock: orders/7, token: 7 }
- { program: locks, call: b }
- { program: locks, call: c }
- { quiet: 200 }
- { program: returns, call: a }
- { seen: [release, returned], call: a, token: 7, kept: false }
- { sidecar: holds, token: 8 }
- { seen: held, call: b, token: 8 }
- { program: fails, call: b }
- { seen: [release, failed], call: b, token: 8, kept: false }
- { sidecar: holds, token: 9 }
- { seen: held, call: c, token: 9 }
# The client has not reconnected for each call.
- { until: { sessionRequests: 1 } }
- { signal: SIGTERM }
- { seen: exit, status: 143 }
