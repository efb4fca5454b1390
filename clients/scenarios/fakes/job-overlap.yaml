# An occurrence waits for the end of the previous one, but is skipped after 7 s.
- { lock: rollup }
- { program: schedules, call: a, dueInMs: -2000 }
- { seen: held, call: a }
- { program: schedules, call: b, dueInMs: -1000 }
- { quiet: 500 }
- { program: returns, call: a }
- { seen: [ran, held] }
- { program: schedules, call: c, dueInMs: 0 }
- { quiet: 4000 }
- { seen: skipped, call: c }
- { program: returns, call: b }
- { seen: ran, call: b }
# The skipped occurrence was not recorded.
- { program: schedules, call: d, dueInMs: 0 }
- { seen: held, call: d }
