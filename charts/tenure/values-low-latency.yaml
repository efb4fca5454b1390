# Fast failover: after the leader crashes, free named locks are available within 1.5 s instead of 5 s. In return, a step
# under a named lock has about 0.8 s instead of 3 s. Read docs/operations/tuning.md#low-latency-preset first.
#
#   helm install app charts/tenure -f charts/tenure/values-low-latency.yaml
lease:
  duration: 550ms
  # Frequent heartbeats leave more of the short lease for a pause.
  heartbeatInterval: 50ms
  # On a starved node, the lease can grow as long as the default one can.
  maxStretch: 15
  # Both would otherwise shrink with the lease.
  applicationTimeout: 20s
  renewalTimeout: 4s
