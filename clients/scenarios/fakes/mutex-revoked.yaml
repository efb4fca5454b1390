# The holder of a revoked lock is notified, and its call fails. The next caller does not wait for that call to end.
- { lock: orders/7 }
- { program: locks, call: a }
- { seen: held, call: a }
- { program: revokes }
- { seen: lost, call: a }
- { program: locks, call: b }
- { seen: held, call: b }
- { program: returns, call: a }
- { seen: lock lost, call: a }
# The late release of the first call has not freed the lock.
- { program: locks, call: c, timeoutMs: 200 }
- { seen: timed out, call: c }
- { program: returns, call: b }
- { seen: returned, call: b }
