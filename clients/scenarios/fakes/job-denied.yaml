# A job whose lock is denied is skipped, and is not recorded.
- { lock: report }
- { program: denies }
- { program: schedules, call: a }
- { seen: skipped, call: a }
- { program: schedules, call: b, dueInMs: 0 }
- { seen: skipped, call: b }
- { program: grants }
- { program: schedules, call: c, dueInMs: 0 }
- { seen: held, call: c }
