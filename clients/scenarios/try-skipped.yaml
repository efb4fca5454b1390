# Another pod holds the lock, so the job is skipped immediately.
- { lock: nightly-report }
- { program: tries }
- { seen: skipped }
- { seen: exit, status: 0 }
