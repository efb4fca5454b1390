# Even a renewed lease is shorter than twice the stop time, so `run` fails without calling the function.
- { sidecar: holds, token: 7 }
- { program: runs, stopMs: 3000 }
- { seen: release, token: 7 }
- { seen: failed }
