# In a pod that can never lead, an election logs the reason and ends.
- { sidecar: is for locks only }
- { program: elects }
- { logs: TENURE_LOCKS_ONLY }
- { until: { waiters: 0 } }
- { program: checks }
- { seen: not leading }
- { program: closes }
- { seen: closed }
