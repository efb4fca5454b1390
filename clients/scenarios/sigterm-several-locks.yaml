# SIGTERM stops the function of every lock. No lock is released while its function is running.
- { sidecar: grants all, token: 7 }
- { program: runs, lock: mails }
- { seen: held, lock: mails }
- { program: runs, lock: reports }
- { seen: held, lock: reports }
- { signal: SIGTERM }
- { seen: [lost, lost], within: 2500 }
- { quiet: 300 }
