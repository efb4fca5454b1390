# The application's image. If empty, the commands below run in the sidecar image, which contains tenure-run and Node.
image: ""

web:
  replicas: 3
  # Uses named locks through a client library.
  command: [node, -e, "http.createServer((_, reply) => reply.end()).listen(8080); process.on('SIGTERM', process.exit)"]

worker:
  # With only 2, the pods of the other workloads would lose their locks if the leader crashes.
  replicas: 3
  # Runs on the leader.
  command: [tenure-run, --, node, -e, "setInterval(console.log, 5000, 'working')"]

report:
  schedule: "0 * * * *"
  command: [tenure-run, --lock, report, --, node, -p, "'report sent'"]

migration:
  # Runs the migration before each installation and upgrade.
  asHook: true
  # Runs the migration in every new pod, one pod at a time.
  atStartup: false
  # The sidecar image has no shell. In your own, take the lock only if a migration is pending:
  # [sh, -c, "migrate --check || exec tenure-run --lock migration -- migrate"]
  command: [tenure-run, --lock, migration, --, node, -p, "'schema is up to date'"]

# These values apply to all pods.
env: []
resources: { requests: { cpu: 50m } }
volumes: []
volumeMounts: []
minReadySeconds: 10
rollingUpdate: { maxSurge: 25%, maxUnavailable: 0 }

tenure:
  serviceAccount: { sidecarOnly: true }
  # [workloads]
  workloads:
    web: { locksOnly: true }
    worker: {}
    report: {}
    migration: { hook: true }
  # [/workloads]
