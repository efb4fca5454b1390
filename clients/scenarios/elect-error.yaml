# A failure of `onElected` ends the term, and the release reports it. The election continues.
- { program: elects, throws: true }
- { sidecar: holds, token: 7 }
- { seen: elected, token: 7 }
- { seen: revoked }
- { seen: release, token: 7, failed: true }
- { sidecar: holds, token: 9 }
- { seen: elected, token: 9 }
