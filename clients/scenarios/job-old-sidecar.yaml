# With an old sidecar, a job that has a period falls back to a try with a keep time.
- { lock: nightly-report, transport: polling }
- { sidecar: holds, token: 7 }
- { program: tries, periodMs: 3600000 }
- { seen: held, token: 7 }
- { program: returns }
- { seen: release, token: 7, kept: true }
- { seen: ran }
