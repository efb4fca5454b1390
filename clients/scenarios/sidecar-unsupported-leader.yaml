# The client cannot derive a stop time without the length of the lease, so `run` fails without calling the function.
- { sidecar: lacks the lock API }
- { sidecar: holds, token: 7 }
- { program: runs }
- { seen: failed }
- { logs: needs the lock API of tenure }
