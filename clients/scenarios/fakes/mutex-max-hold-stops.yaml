# A body that stops when its maximum hold time is signalled ends within its deadline, so the call succeeds. The time to
# stop does not depend on the limit, and a waiter does not shorten it.
- { lock: orders/7 }
- { program: locks, call: a, maxHoldMs: 50 }
- { seen: held, call: a }
- { seen: lost, call: a }
- { program: locks, call: b, maxHoldMs: 1500 }
- { quiet: 100 }
- { program: returns, call: a }
- { seen: [returned, held] }
- { seen: lost, call: b }
- { program: returns, call: b }
- { seen: returned, call: b }
