# Values for the JupyterHub chart that make the hub a singleton in the group `hub-lock`; see
# examples/kubernetes/README.md.
hub:
  labels: { tenure/inject: hub-lock, tenure/singleton: "yes", tenure/verify-rollouts: "true" }
  annotations:
    tenure/command: env # runs the chart's args; tenure-run does the job of the image's entrypoint, tini
    tenure/relay: http
    tenure/run-options: --relay-wait=2m
  db: { type: postgres, url: "postgresql+psycopg2://hub@postgres/hub" }
  livenessProbe: { initialDelaySeconds: 60, periodSeconds: 5, timeoutSeconds: 5, failureThreshold: 6 }
# The chart's egress rules name the hub's port by number, so they need the relay's port too.
proxy:
  chp:
    networkPolicy:
      egress: &hub
        - to: [{ podSelector: { matchLabels: { tenure/inject: hub-lock } } }]
          ports: [{ port: 17400 }]
singleuser:
  networkPolicy:
    egress: *hub
