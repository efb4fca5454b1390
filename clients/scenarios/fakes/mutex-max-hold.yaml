# After the maximum hold time, the lock moves on although the body is still running.
- { lock: orders/7 }
- { program: locks, call: a, maxHoldMs: 500 }
- { seen: held, call: a }
- { seen: lost, call: a }
- { program: locks, call: b }
- { seen: held, call: b }
- { program: returns, call: a }
- { seen: lock lost, call: a }
