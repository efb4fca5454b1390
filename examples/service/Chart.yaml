apiVersion: v2
name: service
description: A web server, a worker, a nightly job and a migration, ready for production
version: 1.0.0
dependencies:
  - { name: tenure, version: 0.21.0, repository: "file://../../charts/tenure" }
