# Chart values that run writer.ts from a ConfigMap, only on the leader. An application with its own image does not need
# the volume.
# [values]
verifyRollouts: true
workload:
  singleton: true
  image: tenure:0.9.0 # used only for its Node.js runtime
  command: [node, /opt/code/writer.ts]
  env:
    - { name: STORE_URL, value: "http://store:8080/" }
  volumes:
    - { name: code, configMap: { name: writer } }
  volumeMounts:
    - { name: code, mountPath: /opt/code, readOnly: true }
# [/values]
