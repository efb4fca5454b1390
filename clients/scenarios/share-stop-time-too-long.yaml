# Even a renewed lease is shorter than twice the stop time, so `run` fails without calling the function.
- { share: orders }
- { assigns: { orders/2: 7 } }
- { program: runs, stopMs: 3000 }
- { seen: failed, ignoring: release }
- { until: { holds: 0 } }
