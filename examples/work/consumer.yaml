# Chart values for consumer.sh: helm install app charts/tenure -f examples/work/consumer.yaml
stopping:
  applicationSeconds: 30 # the time to finish the current message in a deployment
workload:
  kind: Deployment
  image: work:1 # docker build -t work:1 examples/work
  singleton: true # runs the command under tenure-run
  stopSignal: SIGTERM # signals only the script, so that its handler can finish
  command: [/app/consumer.sh, /app/handle-message.sh]
  env:
    - { name: QUEUE_URL, value: "redis://redis:6379" }
  volumes:
    - { name: tmp, emptyDir: {} }
  volumeMounts:
    - { name: tmp, mountPath: /tmp } # for the current message, because the root file system is read-only
