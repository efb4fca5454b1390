# Chart values for standby.sh. Clients and replicas reach the primary through the Service app-leader.
lease:
  duration: 5s # leaves 0.5 s for the demotion in a network partition
workload:
  image: standby:1 # docker build -t standby:1 examples/work
  command: [/app/standby.sh, --dir, /data, --protected-mode, "no", --repl-diskless-sync-delay, "0"]
  ports:
    - { name: redis, containerPort: 6379 }
  startupProbe: # makes a rollout wait until the new pod has copied the data
    exec: { command: [sh, -c, "redis-cli info replication | grep -Eq 'role:master|master_link_status:up'"] }
    periodSeconds: 2
    failureThreshold: 300
  volumes:
    - { name: data, emptyDir: {} }
  volumeMounts:
    - { name: data, mountPath: /data }
