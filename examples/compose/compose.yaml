# Two replicas of an application, each with its own sidecar: `docker compose up --build`.
# For development only, because the sidecars connect to each other without TLS.

x-sidecar: &sidecar
  build: ../..
  volumes:
    - state:/state

x-sidecar-environment: &sidecar-environment
  TENURE_GROUP: app
  # The sidecars find each other through this directory, which takes the place of the Kubernetes Lease.
  TENURE_GROUP_LEASE: file:/state/group
  TENURE_INSECURE_PEERS: "true"
  TENURE_LOG_LEVEL: warn

x-application: &application
  image: python:3.15-slim
  command: [python3, -u, /example/app.py]
  init: true
  environment:
    PYTHONPATH: /client
  volumes:
    - .:/example:ro
    - ../../clients/python/src:/client:ro

services:
  tenure-0:
    <<: *sidecar
    environment:
      <<: *sidecar-environment
      TENURE_NAME: app-0
      TENURE_DATA_DIR: /state/app-0

  app-0:
    <<: *application
    # The lock API listens on loopback, so the application shares its sidecar's network namespace, as in a pod.
    # Publish the application's ports on the sidecar's service.
    network_mode: service:tenure-0

  tenure-1:
    <<: *sidecar
    environment:
      <<: *sidecar-environment
      TENURE_NAME: app-1
      TENURE_DATA_DIR: /state/app-1

  app-1:
    <<: *application
    network_mode: service:tenure-1

volumes:
  # A tmpfs that the image's user can write to. It is emptied when the last sidecar stops, so the next start bootstraps
  # a new group without waiting for the old group lease.
  state:
    driver_opts:
      type: tmpfs
      device: tmpfs
      o: uid=65532,gid=65532
