# The announced lease is long enough, but no renewal has that much time left. `run` says so, and keeps waiting.
- { stretchesToMs: 3000 }
- { sidecar: holds, token: 7 }
- { program: runs, stopMs: 1700 }
- { seen: release, token: 7, within: 6500 }
- { stretchesToMs: 4000 }
- { logs: no renewal has left enough time to start the work }
- { sidecar: holds, token: 9 }
- { seen: held, token: 9 }
