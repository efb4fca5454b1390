# Slow responses never leave enough time to start. An election releases its named lock, and keeps campaigning.
- { lock: workers/1 }
- { sidecar: responds slowly }
- { sidecar: holds, token: 7 }
- { program: elects }
- { seen: release, token: 7 }
- { logs: no renewal has left enough time to start the work }
- { sidecar: responds promptly }
- { sidecar: holds, token: 8 }
- { seen: elected, token: 8 }
