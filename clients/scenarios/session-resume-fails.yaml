# After a reconnect, one hold is reported as lost, and the other is never confirmed. Renewals on the new connection do
# not cover a lock until its grant has arrived there.
- { sidecar: grants all, token: 7 }
- { program: locks, call: c$N, lock: orders/$N, times: 2 }
- { seen: held, times: 2 }
- { sidecar: withholds grants }
- { sidecar: drops connections }
- { sidecar: denies, lock: orders/0 }
- { seen: lost, call: c0, lock: orders/0, by: deadline }
- { seen: lost, call: c1, lock: orders/1, by: deadline }
