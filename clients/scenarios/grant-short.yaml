# After a failover, the renewals can be short for a while. The default stop time fits the lease, so the call waits.
- { stretchesToMs: 1000 }
- { sidecar: holds, token: 7 }
- { program: runs }
- { quiet: 2500 }
- { stretchesToMs: 4000 }
- { seen: held, token: 7 }
