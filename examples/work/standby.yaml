# Chart values for standby.sh: helm install app charts/tenure -f examples/work/standby.yaml
lease:
  duration: 5s # leaves 0.5 s for the demotion in a network partition
workload:
  kind: Deployment
  image: work:1 # docker build -t work:1 examples/work
  command: [/app/standby.sh, python3, /app/warm.py]
  startupProbe: # makes a rollout wait until the new pod is warm
    exec: { command: [curl, -fsS, --noproxy, "*", "http://127.0.0.1:8081/"] }
    periodSeconds: 2
    failureThreshold: 150
  livenessProbe: # restarts a program that has hung or exited, whether or not it is promoted
    exec: { command: [curl, -fsS, --noproxy, "*", "http://127.0.0.1:8081/"] }
