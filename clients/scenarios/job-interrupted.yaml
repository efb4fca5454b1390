# A job that was notified of a loss is interrupted, even if it then fails.
- { lock: nightly-report, transport: session }
- { sidecar: holds, token: 7 }
- { program: tries, retryFailed: true }
- { seen: held, token: 7 }
- { sidecar: drains }
- { seen: lost, by: deadline }
- { program: fails }
- { seen: release, token: 7, outcome: interrupted }
- { seen: failed }
