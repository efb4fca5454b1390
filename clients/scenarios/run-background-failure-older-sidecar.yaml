# If the sidecar rejects the report of a failure, the client does not repeat it, and renews the lock until the function
# has returned. A further error of the function is logged.
- { sidecar: is older }
- { sidecar: holds, token: 7 }
- { program: runs }
- { seen: held, token: 7 }
- { program: reports a failure }
- { seen: lost }
- { quiet: 4500 }
- { until: { failures: 1 } }
- { program: fails }
- { seen: release, token: 7, failed: true, by: deadline }
- { seen: failed }
- { logs: rejected by the store }
