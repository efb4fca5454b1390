# Makes `tenure inject` a post-renderer for Helm 4, which accepts only plugins. `tenure` must be on the PATH.
apiVersion: v1
type: postrenderer/v1
name: tenure
version: 1.0.0
runtime: subprocess
runtimeConfig:
  platformCommand:
    - command: tenure
