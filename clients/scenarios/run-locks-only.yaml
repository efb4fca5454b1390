# In a pod that can never lead, `run` fails instead of waiting forever.
- { sidecar: is for locks only }
- { program: runs }
- { seen: failed }
- { logs: TENURE_LOCKS_ONLY }
