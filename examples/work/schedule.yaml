# Chart values for the job in crontab: helm install app charts/tenure -f examples/work/schedule.yaml
lease:
  duration: 5s # a longer stall of the node interrupts the run
stopping:
  applicationSeconds: 1860 # longer than --max-hold, so that a deployment waits for a run in progress
workload:
  kind: Deployment
  image: work:1 # docker build -t work:1 examples/work
  command: [supercronic, -quiet, -passthrough-logs, /app/crontab]
