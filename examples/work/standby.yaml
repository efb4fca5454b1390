# Chart values for standby.sh: helm install app charts/tenure -f examples/work/standby.yaml
lease:
  duration: 5s # leaves 0.5 s for the demotion in a network partition
stopping:
  applicationSeconds: 30 # the time to finish the current item in a deployment
  drainTimeout: 30s # the same in a transfer
workload:
  kind: Deployment
  image: work:1 # docker build -t work:1 examples/work
  command: [/app/standby.sh, python3, /app/warm.py]
  startupProbe: # makes a rollout wait until the new pod is warm
    exec: { command: [curl, -fsS, --noproxy, "*", "http://127.0.0.1:8081/"] }
    periodSeconds: 2
    timeoutSeconds: 30 # longer than an item, because the program responds only between items
    failureThreshold: 150
  livenessProbe: # restarts a program that has hung or exited, whether or not it is promoted
    exec: { command: [curl, -fsS, --noproxy, "*", "http://127.0.0.1:8081/"] }
    timeoutSeconds: 30
