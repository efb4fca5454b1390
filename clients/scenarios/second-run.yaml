# A process can run one function per lock. A second `run` is rejected, and the first continues.
- { sidecar: holds, token: 7 }
- { program: runs }
- { seen: held, token: 7 }
- { program: runs }
- { seen: refused }
- { quiet: 100 }
- { program: steps }
- { seen: step, token: 7 }
