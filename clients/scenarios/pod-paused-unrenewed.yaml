# No renewal follows a pause past the stop time. The wait for one still leaves the function time to stop.
- { sidecar: holds, token: 7 }
- { program: runs, tellsOverrun: true }
- { seen: held, token: 7 }
- { signal: SIGSTOP }
- { sidecar: hangs }
- { quiet: 3100 }
- { signal: SIGCONT }
- { seen: lost, by: deadline }
