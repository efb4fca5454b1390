# Chart values that run examples/typescript/server.ts from a ConfigMap. The Service app-leader uses the same ports.
workload:
  image: tenure:0.21.0 # used only for its Node.js runtime
  command: [node, /opt/code/server.ts]
  ports:
    - { name: http, containerPort: 8080 }
  volumes:
    - { name: code, configMap: { name: server } }
  volumeMounts:
    - { name: code, mountPath: /opt/code, readOnly: true }
