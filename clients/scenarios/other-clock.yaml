# The sidecar has a different monotonic clock, as it does inside a virtual machine. A clock that is behind does not
# prevent a grant, and a clock that is ahead does not extend the deadline.
- { clockOffsetMs: -30000 }
- { sidecar: holds, token: 7 }
- { program: runs }
- { seen: held, token: 7 }
- { clockOffsetMs: 2500 }
- { quiet: 1200 }
- { sidecar: is unreachable }
- { seen: lost, by: deadline }
