# An old sidecar cannot determine the holder. The try fails within half of its keep time, because it could otherwise
# acquire the lock after another pod had completed the job.
- { lock: nightly-report, transport: polling }
- { sidecar: awaits an election }
- { program: tries, keepMs: 1000 }
- { seen: unknown, within: 5000 }
- { seen: exit, status: 0 }
