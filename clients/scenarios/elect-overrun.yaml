# Leadership is revoked before the deadline if the sidecar crashes. The process does not exit if `onRevoked` outlasts
# the deadline, and `onElected` waits for it. There is no signal handler, so SIGTERM terminates the process.
- { sidecar: holds, token: 7 }
- { program: elects, blocks: true }
- { seen: elected, token: 7 }
- { sidecar: is unreachable }
- { seen: revoked, by: deadline }
- { until: deadline }
- { sidecar: denies }
- { sidecar: recovers }
- { quiet: 300 }
- { program: continues }
- { quiet: 300 }
- { sidecar: holds, token: 9 }
- { seen: elected, token: 9 }
- { signal: SIGTERM }
- { seen: exit, status: 143 }
