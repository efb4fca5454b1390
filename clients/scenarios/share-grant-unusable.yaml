# Slow responses never leave enough time to start. The client releases the partition, and keeps its share.
- { share: orders }
- { sidecar: responds slowly }
- { assigns: { orders/2: 7 } }
- { program: runs }
- { seen: release, lock: orders/2, token: 7 }
- { logs: no renewal has left enough time to start the work }
- { sidecar: responds promptly }
- { assigns: { orders/2: 8 } }
- { seen: held, lock: orders/2, token: 8 }
