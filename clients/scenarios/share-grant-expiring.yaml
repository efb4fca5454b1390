# The first grant of a share has no time left. The client renews without a long wait.
- { share: orders }
- { sidecar: is about to expire }
- { assigns: { orders/2: 7 } }
- { program: runs }
- { seen: held, lock: orders/2, token: 7, within: 8000 }
- { program: steps, lock: orders/2 }
- { seen: step, lock: orders/2, token: 7 }
