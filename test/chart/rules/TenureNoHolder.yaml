# TenureNoHolder: the group has no leader for a minute.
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
