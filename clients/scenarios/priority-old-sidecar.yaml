# A sidecar older than 0.7.0 cannot change its priority, and the error explains that.
- { versions: [0.6.0] }
- { program: sets the priority, priority: 30 }
- { seen: unknown }
- { logs: older than 0.7.0 }
