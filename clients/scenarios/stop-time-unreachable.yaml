# The announced lease would be long enough, but no renewal has that much time left.
# `run` fails instead of waiting forever.
- { stretchesToMs: 3000 }
- { sidecar: holds, token: 7 }
- { program: runs, stopMs: 1700 }
- { seen: release, token: 7 }
- { seen: failed }
