# A function that never looked at its hold has done all of its work, so its call succeeds despite the interruption.
- { lock: nightly-report }
- { sidecar: holds, token: 7 }
- { program: schedules, call: a, maxHoldMs: 700, ignoresLoss: true }
- { seen: held, token: 7 }
- { until: abandoned }
- { seen: lost, optional: true, within: 1000 }
- { program: returns, call: a }
- { seen: release, token: 7, outcome: interrupted }
- { seen: ran }
