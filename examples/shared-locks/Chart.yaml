apiVersion: v2
name: shop
description: A web Deployment, a worker Deployment, a CronJob and a database migration in one tenure group
version: 1.0.0
dependencies:
  - name: tenure
    version: 0.21.0
    repository: file://../../charts/tenure
