# A throwaway Prometheus for the poller. It finds the sidecars of the release "app" in the namespace "demo" through
# their headless Service. The alerts and the dashboard need the setup in docs/operations/monitoring.md instead.
apiVersion: v1
kind: ConfigMap
metadata:
  name: prometheus
data:
  prometheus.yml: |
    scrape_configs:
      - job_name: tenure
        scrape_interval: 5s
        dns_sd_configs:
          - { names: [app-peers.demo.svc.cluster.local], type: A, port: 9464, refresh_interval: 5s }
---
apiVersion: v1
kind: Pod
metadata:
  name: prometheus
spec:
  automountServiceAccountToken: false
  containers:
    - name: prometheus
      image: prom/prometheus:v3.17.0
      readinessProbe: { httpGet: { path: /-/ready, port: 9090 }, periodSeconds: 2 }
      volumeMounts:
        - { name: config, mountPath: /etc/prometheus, readOnly: true }
  volumes:
    - { name: config, configMap: { name: prometheus } }
