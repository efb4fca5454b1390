# A share is cancelled while its grants are in flight. The client releases partitions that it has not received.
- { share: orders }
- { sidecar: withholds grants }
- { assigns: { orders/2: 7, orders/5: 8 } }
- { program: runs }
- { until: grant withheld }
- { signal: SIGTERM }
- { seen: [release, release], more: false }
- { seen: ended }
