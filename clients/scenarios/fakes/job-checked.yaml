# A job fails its call if a check has reported the loss to it.
- { lock: report }
- { program: schedules, call: a, dueInMs: 0 }
- { seen: held, call: a }
- { program: drains }
- { seen: lost, call: a }
- { program: checks the lock, call: a }
- { seen: not holding, call: a }
- { program: returns, call: a }
- { seen: lock lost, call: a }
