# The whole pod is paused past the stop time, but not past the deadline. The client waits for the sidecar's renewal, so
# the function continues.
- { sidecar: holds, token: 7 }
- { program: runs }
- { seen: held, token: 7 }
- { signal: SIGSTOP }
- { sidecar: hangs }
- { quiet: 3100 }
- { signal: SIGCONT }
- { quiet: 50 }
- { sidecar: recovers }
- { quiet: 1500 }
- { sidecar: drains }
- { seen: lost }
