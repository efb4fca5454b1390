# A renewal arrives while the process is paused, and the sidecar then hangs. A client that counted the deadline from the
# arrival of that renewal would report success here, although another process may have held the lock.
- { lock: orders/7 }
- { sidecar: holds, token: 7 }
- { program: locks, call: a }
- { seen: held, call: a, token: 7 }
- { sidecar: delays responses }
- { until: response delayed }
- { signal: SIGSTOP }
- { quiet: 100 }
- { sidecar: hangs }
- { sidecar: sends delayed responses }
- { until: deadline }
- { signal: SIGCONT }
- { seen: lost, call: a }
- { sidecar: is unreachable }
- { program: returns, call: a }
- { seen: lock lost, call: a }
