# The function does not return during a drain. The client never releases the lock, and exits at the deadline.
- { sidecar: holds, token: 7 }
- { program: runs }
- { seen: held, token: 7 }
- { program: steps }
- { seen: step }
- { sidecar: drains }
- { seen: lost, by: deadline }
- { seen: time is up, by: deadline }
- { seen: exit, status: 1, after: deadline }
