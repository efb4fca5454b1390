# The response with a grant never arrives. The job has not run, so its lock is released without a keep time.
- { lock: nightly-report, transport: polling }
- { sidecar: withholds grants }
- { sidecar: holds, token: 7 }
- { program: tries, keepMs: 12000 }
- { seen: release, token: 7, kept: false }
- { seen: unknown }
