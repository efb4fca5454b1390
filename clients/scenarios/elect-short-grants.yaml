# The stop time fits the announced lease, but not the grants of an older leader. The election logs that, and waits.
- { lock: mails }
- { shortensToMs: 2000 }
- { sidecar: holds, token: 7 }
- { program: elects, stopMs: 1200 }
- { seen: release, token: 7 }
- { logs: no renewal has left enough time to start the work }
- { shortensToMs: 4000 }
- { sidecar: holds, token: 9 }
- { seen: elected, token: 9 }
