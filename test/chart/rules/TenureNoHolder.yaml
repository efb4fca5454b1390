# TenureNoHolder: the group has no leader for a minute, or all of its sidecars are down.
rule_files: [../../../charts/tenure/files/rules.yaml]
evaluation_interval: 15s
tests:
  - name: fires when no pod has been the leader for a minute
    interval: 15s
    input_series:
      - series: 'tenure_is_leader{namespace="shop",group="app",pod="app-0"}'
        values: 1x8 0x20
      - series: 'tenure_is_leader{namespace="shop",group="app",pod="app-1"}'
        values: 0x28
    alert_rule_test:
      - eval_time: 2m
        alertname: TenureNoHolder
        exp_alerts: []
      - eval_time: 3m
        alertname: TenureNoHolder
        exp_alerts: []
      - eval_time: 3m30s
        alertname: TenureNoHolder
        exp_alerts:
          - exp_labels: { severity: critical, namespace: shop, group: app }
            exp_annotations:
              runbook: docs/runbooks/TenureNoHolder.md
              summary: Group app has no leader.
              description: >-
                Group shop/app has had no leader for 1 minute. Work that runs only on the leader has stopped.
  - name: does not fire during a failover or for another group that has a leader
    interval: 15s
    input_series:
      - series: 'tenure_is_leader{namespace="shop",group="app",pod="app-0"}'
        values: 1x8 0x20
      - series: 'tenure_is_leader{namespace="shop",group="app",pod="app-1"}'
        values: 0x10 1x20
    alert_rule_test:
      - eval_time: 2m30s
        alertname: TenureNoHolder
        exp_alerts: []
      - eval_time: 5m
        alertname: TenureNoHolder
        exp_alerts: []
  - name: does not fire when there are no metrics
    interval: 15s
    input_series:
      - series: 'tenure_is_leader{namespace="shop",group="app",pod="app-0"}'
        values: 0x2 stale
    alert_rule_test:
      - eval_time: 5m
        alertname: TenureNoHolder
        exp_alerts: []
  - name: does not fire for a Job that runs alone
    interval: 15s
    input_series:
      - series: 'tenure_is_leader{namespace="shop",group="app",pod="job-0"}'
        values: 0x28
      - series: 'tenure_locks_only{namespace="shop",group="app",pod="job-0"}'
        values: 1x28
    alert_rule_test:
      - eval_time: 5m
        alertname: TenureNoHolder
        exp_alerts: []
  - name: fires when only locks-only pods are left
    interval: 15s
    input_series:
      - series: 'tenure_is_leader{namespace="shop",group="app",pod="web-0"}'
        values: 0x28
      - series: 'tenure_locks_only{namespace="shop",group="app",pod="web-0"}'
        values: 1x28
      - series: 'tenure_is_leader{namespace="shop",group="app",pod="worker-0"}'
        values: 1x8 stale
      - series: 'tenure_locks_only{namespace="shop",group="app",pod="worker-0"}'
        values: 0x8 stale
    alert_rule_test:
      - eval_time: 5m
        alertname: TenureNoHolder
        exp_alerts:
          - exp_labels: { severity: critical, namespace: shop, group: app }
            exp_annotations:
              runbook: docs/runbooks/TenureNoHolder.md
              summary: Group app has no leader.
              description: >-
                Group shop/app has had no leader for 1 minute. Work that runs only on the leader has stopped.
  - name: fires when a pod that is not locks-only never becomes the leader
    interval: 15s
    input_series:
      - series: 'tenure_is_leader{namespace="shop",group="app",pod="job-0"}'
        values: 0x28
      - series: 'tenure_locks_only{namespace="shop",group="app",pod="job-0"}'
        values: 1x28
      - series: 'tenure_is_leader{namespace="shop",group="app",pod="worker-0"}'
        values: 0x28
    alert_rule_test:
      - eval_time: 5m
        alertname: TenureNoHolder
        exp_alerts:
          - exp_labels: { severity: critical, namespace: shop, group: app }
            exp_annotations:
              runbook: docs/runbooks/TenureNoHolder.md
              summary: Group app has no leader.
              description: >-
                Group shop/app has had no leader for 1 minute. Work that runs only on the leader has stopped.
  - name: fires when every sidecar is down, only for that group, and until one returns
    interval: 15s
    input_series:
      - series: 'up{job="tenure",namespace="shop",group="app",pod="app-0"}'
        values: 1x8 0x20 1x8
      - series: 'tenure_is_leader{job="tenure",namespace="shop",group="app",pod="app-0"}'
        values: 1x8 stale _x20 1x8
      - series: 'up{job="tenure",namespace="shop",group="app",pod="app-1"}'
        values: 1x8 0x29
      - series: 'tenure_is_leader{job="tenure",namespace="shop",group="app",pod="app-1"}'
        values: 0x8 stale
      - series: 'up{job="tenure",namespace="shop",group="other",pod="other-0"}'
        values: 1x38
      - series: 'tenure_is_leader{job="tenure",namespace="shop",group="other",pod="other-0"}'
        values: 1x38
    alert_rule_test:
      - { eval_time: 3m, alertname: TenureNoHolder, exp_alerts: [] }
      - eval_time: 3m15s
        alertname: TenureNoHolder
        exp_alerts: &down
          - exp_labels: { severity: critical, namespace: shop, group: app }
            exp_annotations:
              runbook: docs/runbooks/TenureNoHolder.md
              summary: Group app has no leader.
              description: >-
                No sidecar of shop/app responds to Prometheus. Unless only the scrapes are blocked, the group has no
                leader.
      - { eval_time: 7m, alertname: TenureNoHolder, exp_alerts: *down }
      - { eval_time: 7m30s, alertname: TenureNoHolder, exp_alerts: [] }
  - name: fires for a group that has had a leader, whatever the name of the scrape job
    interval: 15s
    input_series:
      - series: 'up{job="pods",namespace="shop",group="app",pod="app-0"}'
        values: 1x8 0x20
      - series: 'tenure_is_leader{job="pods",namespace="shop",group="app",pod="app-0"}'
        values: 1x8 stale
    alert_rule_test:
      - { eval_time: 3m15s, alertname: TenureNoHolder, exp_alerts: *down }
  - name: fires when the sidecar alternates between being down and having no leader
    interval: 15s
    input_series:
      - series: 'up{job="tenure",namespace="shop",group="app",pod="app-0"}'
        values: 1x8 0 1 0 1 0x4
      - series: 'tenure_is_leader{job="tenure",namespace="shop",group="app",pod="app-0"}'
        values: 1x8 stale 0 stale 0 stale
    alert_rule_test:
      - { eval_time: 3m15s, alertname: TenureNoHolder, exp_alerts: *down }
  - name: does not fire while the leader's sidecar responds
    interval: 15s
    input_series:
      - series: 'up{job="tenure",namespace="shop",group="app",pod="app-0"}'
        values: 1x60
      - series: 'tenure_is_leader{job="tenure",namespace="shop",group="app",pod="app-0"}'
        values: 1x60
      - series: 'up{job="tenure",namespace="shop",group="app",pod="app-1"}'
        values: 0x60
    alert_rule_test:
      - { eval_time: 5m, alertname: TenureNoHolder, exp_alerts: [] }
      - { eval_time: 15m, alertname: TenureNoHolder, exp_alerts: [] }
  - name: does not fire after a scale to zero or an uninstall, which remove the targets
    interval: 15s
    input_series:
      - series: 'up{job="tenure",namespace="shop",group="app",pod="app-0"}'
        values: 1x8 0x1 stale
      - series: 'tenure_is_leader{job="tenure",namespace="shop",group="app",pod="app-0"}'
        values: 1x8 stale
      - series: 'up{job="tenure",namespace="shop",group="app",pod="app-1"}'
        values: 1x8 stale
      - series: 'tenure_is_leader{job="tenure",namespace="shop",group="app",pod="app-1"}'
        values: 0x8 stale
      - series: 'up{job="tenure",namespace="shop",group="other",pod="other-0"}'
        values: 1x80
      - series: 'tenure_is_leader{job="tenure",namespace="shop",group="other",pod="other-0"}'
        values: 1x80
    alert_rule_test:
      - { eval_time: 2m30s, alertname: TenureNoHolder, exp_alerts: [] }
      - { eval_time: 3m15s, alertname: TenureNoHolder, exp_alerts: [] }
      - { eval_time: 5m, alertname: TenureNoHolder, exp_alerts: [] }
      - { eval_time: 13m, alertname: TenureNoHolder, exp_alerts: [] }
      - { eval_time: 20m, alertname: TenureNoHolder, exp_alerts: [] }
  - name: ends when the pods that are down are removed
    interval: 15s
    input_series:
      - series: 'up{job="tenure",namespace="shop",group="app",pod="app-0"}'
        values: 1x8 0x50 stale
      - series: 'tenure_is_leader{job="tenure",namespace="shop",group="app",pod="app-0"}'
        values: 1x8 stale
    alert_rule_test:
      - { eval_time: 14m, alertname: TenureNoHolder, exp_alerts: *down }
      - { eval_time: 15m, alertname: TenureNoHolder, exp_alerts: [] }
  - name: does not fire while a single replica is replaced
    interval: 15s
    input_series:
      - series: 'up{job="tenure",namespace="shop",group="app",pod="app-a"}'
        values: 1x8 0 stale
      - series: 'tenure_is_leader{job="tenure",namespace="shop",group="app",pod="app-a"}'
        values: 1x8 stale
      - series: 'up{job="tenure",namespace="shop",group="app",pod="app-b"}'
        values: _x10 0x1 1x20
      - series: 'tenure_is_leader{job="tenure",namespace="shop",group="app",pod="app-b"}'
        values: _x12 0 1x19
    alert_rule_test:
      - { eval_time: 2m45s, alertname: TenureNoHolder, exp_alerts: [] }
      - { eval_time: 3m, alertname: TenureNoHolder, exp_alerts: [] }
      - { eval_time: 3m15s, alertname: TenureNoHolder, exp_alerts: [] }
      - { eval_time: 3m30s, alertname: TenureNoHolder, exp_alerts: [] }
      - { eval_time: 5m, alertname: TenureNoHolder, exp_alerts: [] }
  - name: does not fire for a first start that takes several minutes
    interval: 15s
    input_series:
      - series: 'up{job="tenure",namespace="shop",group="app",pod="app-0"}'
        values: 0x32 1x30
      - series: 'tenure_is_leader{job="tenure",namespace="shop",group="app",pod="app-0"}'
        values: _x33 1x30
    alert_rule_test:
      - { eval_time: 8m, alertname: TenureNoHolder, exp_alerts: [] }
      - { eval_time: 12m, alertname: TenureNoHolder, exp_alerts: [] }
  - name: fires for a group that never starts, with the documented scrape configuration
    interval: 15s
    input_series:
      - series: 'up{job="tenure",namespace="shop",group="app",pod="app-0"}'
        values: 0x60
    alert_rule_test:
      - { eval_time: 10m45s, alertname: TenureNoHolder, exp_alerts: [] }
      - { eval_time: 11m, alertname: TenureNoHolder, exp_alerts: *down }
  - name: fires for a group that never starts, with a PodMonitor
    interval: 15s
    input_series:
      - series: 'up{job="shop/app",endpoint="ops",namespace="shop",group="app",pod="app-0"}'
        values: 0x60
    alert_rule_test:
      - { eval_time: 10m45s, alertname: TenureNoHolder, exp_alerts: [] }
      - { eval_time: 11m, alertname: TenureNoHolder, exp_alerts: *down }
  - name: fires for a group that never starts, with a ServiceMonitor
    interval: 15s
    input_series:
      - series: 'up{job="app-peers",service="app-peers",endpoint="ops",namespace="shop",group="app",pod="app-0"}'
        values: 0x60
    alert_rule_test:
      - { eval_time: 10m45s, alertname: TenureNoHolder, exp_alerts: [] }
      - { eval_time: 11m, alertname: TenureNoHolder, exp_alerts: *down }
  - name: does not fire for an unrelated target with a group label
    interval: 15s
    input_series:
      - series: 'up{job="pods",namespace="shop",group="canary",pod="web-0"}'
        values: 0x60
    alert_rule_test:
      - { eval_time: 15m, alertname: TenureNoHolder, exp_alerts: [] }
