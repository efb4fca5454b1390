# The objects of a kube-prometheus-stack release named "prometheus" that concern tenure, with that chart's default
# selectors, intervals, routing and inhibition. The receiver is the test's webhook. One image has all of the programs.
apiVersion: v1
kind: Namespace
metadata: { name: monitoring }
---
apiVersion: v1
kind: ServiceAccount
metadata: { name: monitoring, namespace: monitoring }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: { name: monitoring }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: view }
subjects: [{ kind: ServiceAccount, name: monitoring, namespace: monitoring }]
---
apiVersion: monitoring.coreos.com/v1
kind: Prometheus
metadata: { name: stack, namespace: monitoring }
spec:
  image: monitoring:1
  serviceAccountName: monitoring
  scrapeInterval: 30s
  evaluationInterval: 30s
  podMonitorSelector: { matchLabels: { release: prometheus } }
  podMonitorNamespaceSelector: {}
  serviceMonitorSelector: { matchLabels: { release: prometheus } }
  serviceMonitorNamespaceSelector: {}
  ruleSelector: { matchLabels: { release: prometheus } }
  ruleNamespaceSelector: {}
  alerting: { alertmanagers: [{ name: alertmanager-operated, port: web }] }
  resources: { requests: { cpu: 100m } }
  initContainers: [{ name: init-config-reloader, command: [/app/prometheus-config-reloader] }]
  containers:
    - { name: prometheus, command: [/app/prometheus3] }
    - { name: config-reloader, command: [/app/prometheus-config-reloader] }
---
apiVersion: v1
kind: Secret
metadata: { name: alertmanager-stack, namespace: monitoring }
stringData:
  alertmanager.yaml: |
    route: { receiver: webhook, group_by: [namespace], group_wait: 30s, group_interval: 5m, repeat_interval: 12h }
    receivers: [{ name: webhook, webhook_configs: [{ url: "WEBHOOK" }] }]
    inhibit_rules:
      - source_matchers: [severity = critical]
        target_matchers: [severity =~ warning|info]
        equal: [namespace, alertname]
      - source_matchers: [severity = warning]
        target_matchers: [severity = info]
        equal: [namespace, alertname]
---
apiVersion: monitoring.coreos.com/v1
kind: Alertmanager
metadata: { name: stack, namespace: monitoring }
spec:
  image: monitoring:1
  serviceAccountName: monitoring
  resources: { requests: { cpu: 100m } }
  initContainers: [{ name: init-config-reloader, command: [/app/prometheus-config-reloader] }]
  containers:
    - { name: alertmanager, command: [/app/alertmanager] }
    - { name: config-reloader, command: [/app/prometheus-config-reloader] }
---
apiVersion: v1
kind: Pod
metadata: { name: kube-state-metrics, namespace: monitoring, labels: { app: kube-state-metrics } }
spec:
  serviceAccountName: monitoring
  containers:
    - name: kube-state-metrics
      image: monitoring:1
      command: [/app/kube-state-metrics, --resources=pods]
      ports: [{ name: http, containerPort: 8080 }]
      resources: { requests: { cpu: 100m } }
---
apiVersion: v1
kind: Service
metadata: { name: kube-state-metrics, namespace: monitoring, labels: { app: kube-state-metrics } }
spec:
  selector: { app: kube-state-metrics }
  ports: [{ name: http, port: 8080 }]
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata: { name: kube-state-metrics, namespace: monitoring, labels: { release: prometheus } }
spec:
  selector: { matchLabels: { app: kube-state-metrics } }
  endpoints: [{ port: http, honorLabels: true }]
