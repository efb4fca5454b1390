# The pauses start over after a term that ends without a failure, and after a term that has lasted 15 s.
- { program: elects }
- { sidecar: holds, token: 7 }
- { seen: elected, token: 7 }
- { program: ends the term, token: 7 }
- { seen: revoked }
- { seen: release, token: 7, failed: true }
- { logs: "consecutive failures: 1" }

- { sidecar: holds, token: 8 }
- { seen: elected, token: 8 }
- { sidecar: drains }
- { seen: revoked }
- { seen: release, token: 8, failed: false }
- { sidecar: holds, token: 9 }
- { seen: elected, token: 9 }
- { program: ends the term, token: 9 }
- { seen: revoked }
- { seen: release, token: 9, failed: true }
- { logs: "consecutive failures: 1", count: 2 }

- { sidecar: holds, token: 10 }
- { seen: elected, token: 10 }
- { quiet: 15100 }
- { program: ends the term, token: 10 }
- { seen: revoked }
- { seen: release, token: 10, failed: true }
- { logs: "consecutive failures: 1", count: 3 }

- { sidecar: holds, token: 11 }
- { seen: elected, token: 11 }
- { program: ends the term, token: 11 }
- { seen: revoked }
- { seen: release, token: 11, failed: true }
- { logs: "consecutive failures: 2" }
