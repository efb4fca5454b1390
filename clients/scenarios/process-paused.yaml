# The process is paused past its deadline, but the sidecar has kept the lock. The client renews before it signals a
# loss, so the function continues.
- { sidecar: holds, token: 7 }
- { program: runs }
- { seen: held, token: 7 }
- { signal: SIGSTOP }
- { quiet: 4500 }
- { signal: SIGCONT }
- { quiet: 1300 }
- { program: steps }
- { seen: step, token: 7 }
