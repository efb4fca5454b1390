# The sidecar has a different monotonic clock, as it does inside a virtual machine. A clock that is behind does not
# prevent a grant, and a clock that is ahead does not extend the deadline, even if a pause makes its time plausible.
- { clockOffsetMs: -30000 }
- { sidecar: holds, token: 7 }
- { program: runs }
- { seen: held, token: 7 }
- { clockOffsetMs: 1700 }
- { until: awaited renewals }
- { quiet: 100 }
- { signal: SIGSTOP }
- { quiet: 2200 }
- { sidecar: is unreachable }
- { signal: SIGCONT }
- { seen: lost, by: deadline }
