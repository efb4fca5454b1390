# Slow responses never leave enough time to start. After a lease, the client releases the lock and requests it again.
- { sidecar: responds slowly }
- { sidecar: holds, token: 7 }
- { program: runs }
- { quiet: 5000 }
- { seen: release, token: 7, expiring: true }
- { logs: no renewal has left enough time to start the work, once: true }
- { sidecar: responds promptly }
- { sidecar: holds, token: 8 }
- { seen: held, token: 8 }
