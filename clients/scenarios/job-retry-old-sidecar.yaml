# An old sidecar records no outcomes. A job that may be retried still runs, with a warning.
- { lock: nightly-report, versions: [0.6.0] }
- { sidecar: holds, token: 7 }
- { program: tries, dueAt: 1767225600000, retryFailed: true }
- { seen: held, token: 7 }
- { logs: cannot be retried if it fails, once: true }
- { program: fails }
- { seen: release, token: 7, outcome: failed }
- { seen: failed }
