apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: worker
spec:
  serviceName: worker-peers
  replicas: 3
  minReadySeconds: 10 # gives each new pod time to become a voter during a rollout
  selector:
    matchLabels:
      app: worker
  template:
    metadata:
      labels:
        app: worker
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 39
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: worker
          image: tenure:0.21.0 # used only for its Node.js runtime
          command: [node, /opt/worker/worker.mjs] # polls http://127.0.0.1:4040/leader
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: worker, mountPath: /opt/worker, readOnly: true }
      volumes:
        - name: worker
          configMap: { name: worker }
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: { matchLabels: { app: worker } }
          # A Deployment also needs `matchLabelKeys: [pod-template-hash]`, to ignore the old pods during a rollout.
