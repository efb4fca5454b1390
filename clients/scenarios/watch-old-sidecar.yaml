# A sidecar older than 0.7.0 reports the leader only in `/cluster`, without an address.
- { versions: [0.6.0] }
- { program: watches }
- { seen: leader, name: app-0, address: null, isSelf: false }
- { sidecar: holds, token: 7 }
- { seen: leader, name: app-1, address: null, isSelf: true }
- { until: { holds: 0, waiters: 0 } }
