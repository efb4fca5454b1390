# Without a shared clock, the client adds waitedMs, so that the wait for a renewal does not shorten its deadline.
- { clockOffsetMs: -30000 }
- { sidecar: holds, token: 7 }
- { program: runs, tellsOverrun: true }
- { seen: held, token: 7 }
- { until: awaited renewals }
- { quiet: 100 }
- { sidecar: is unreachable }
- { seen: lost, by: deadline }
- { seen: overrun, after: deadline, earlyMs: 350 }
