# The store of the quick start, which rejects stale tokens. It runs examples/store/http-store.ts from a ConfigMap on the
# sidecar image, and keeps one value in a file that is deleted with the pod.
apiVersion: v1
kind: Service
metadata:
  name: store
spec:
  selector: { app: store }
  ports:
    - { name: http, port: 8080, targetPort: http }
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: store
spec:
  replicas: 1
  strategy: { type: Recreate } # two pods would be two independent stores
  selector: { matchLabels: { app: store } }
  template:
    metadata: { labels: { app: store } }
    spec:
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        fsGroup: 65532
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: store
          image: tenure:0.9.0
          command: [node, /opt/store/http-store.ts]
          env:
            - { name: HOST, value: "0.0.0.0" }
            - { name: FILE, value: /data/fenced.json }
          ports:
            - { name: http, containerPort: 8080 }
          readinessProbe: { httpGet: { path: /, port: http } }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: code, mountPath: /opt/store, readOnly: true }
            - { name: data, mountPath: /data }
      volumes:
        - { name: code, configMap: { name: store } }
        - { name: data, emptyDir: {} }
