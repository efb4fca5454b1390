# Chart values for the job in crontab: helm install shop charts/tenure -f examples/work/cron.yaml
lease:
  duration: 5s # a run outlasts a stall of about half of this
stopping:
  applicationSeconds: 1860 # longer than --max-hold, so that a deployment waits for an attempt in progress
workload:
  kind: Deployment
  image: work:1 # docker build -t work:1 examples/work
  # With -overlapping, the pods also call the job during a long run, so TenureJobStuck covers a job's first runs too.
  command: [supercronic, -quiet, -passthrough-logs, -overlapping, /app/crontab]
  lifecycle:
    # On SIGTERM, supercronic waits for its jobs without signalling them. SIGWINCH ends a wait, but not a run.
    preStop:
      exec:
        command: [sh, -c, "kill -WINCH -1 || true"]
