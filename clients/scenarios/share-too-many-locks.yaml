# A share logs the first rejection without a delay, and retries.
- { share: orders }
- { rejects: too_many_locks, once: true }
- { assigns: { orders/2: 7 } }
- { program: runs }
- { seen: held, lock: orders/2, token: 7 }
- { logs: too_many_locks, once: true }
