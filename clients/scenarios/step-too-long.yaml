# A step that needs more time than a whole lease is rejected instead of waiting indefinitely.
- { sidecar: holds, token: 7 }
- { program: runs }
- { seen: held, token: 7 }
- { program: steps, atLeastMs: 60000 }
- { seen: no step }
- { program: steps, atLeastMs: 200 }
- { seen: step, token: 7 }
