# `run` is cancelled while a grant is in flight. The client releases the lock without knowing its token.
- { lock: mails }
- { sidecar: withholds grants }
- { sidecar: holds, token: 7 }
- { program: runs }
- { until: grant withheld }
- { signal: SIGTERM }
- { seen: release, token: 7, kept: false }
- { seen: ended }
