# The renewals never leave time to start. With the default stop time, the client lets another process try after one lease.
- { stretchesToMs: 1000 }
- { sidecar: holds, token: 7 }
- { program: runs }
- { seen: release, token: 7, within: 6500 }
- { stretchesToMs: 4000 }
- { logs: no renewal has left enough time to start the work }
- { sidecar: holds, token: 9 }
- { seen: held, token: 9 }
