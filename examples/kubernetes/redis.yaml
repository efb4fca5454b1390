# Chart values that run Redis only on the leader, with its data on a volume that all pods share.
# [values]
workload:
  singleton: true
  image: redis:8
  command: [redis-server, --dir, /data]
  ports:
    - { name: redis, containerPort: 6379 }
  volumes:
    - { name: data, persistentVolumeClaim: { claimName: redis } } # ReadWriteMany
  volumeMounts:
    - { name: data, mountPath: /data }
# [/values]
