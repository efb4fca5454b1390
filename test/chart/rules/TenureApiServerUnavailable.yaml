# TenureApiServerUnavailable: the requests of every pod for the Lease have been failing for 20 s.
rule_files: [../../../charts/tenure/files/rules.yaml]
evaluation_interval: 15s
tests:
  - name: fires 45 s into an outage, before the group lease of two pods can expire
    interval: 15s
    input_series:
      - series: 'tenure_group_lease_failing_seconds{namespace="shop",group="app",pod="app-0"}'
        values: 0 14+15x8
      - series: 'tenure_group_lease_failing_seconds{namespace="shop",group="app",pod="app-1"}'
        values: 0 5+15x8
    alert_rule_test:
      - eval_time: 30s
        alertname: TenureApiServerUnavailable
        exp_alerts: []
      - eval_time: 45s
        alertname: TenureApiServerUnavailable
        exp_alerts:
          - exp_labels: { severity: warning, namespace: shop, group: app }
            exp_annotations:
              runbook: docs/runbooks/TenureApiServerUnavailable.md
              summary: No pod of group app can access the API server.
              description: >-
                The requests of every pod of shop/app for the group lease have been failing for 35s. The group loses
                its leader when that lease expires.
  - name: does not fire while one pod has access
    interval: 15s
    input_series:
      - series: 'tenure_group_lease_failing_seconds{namespace="shop",group="app",pod="app-0"}'
        values: 0+15x20
      - series: 'tenure_group_lease_failing_seconds{namespace="shop",group="app",pod="app-1"}'
        values: 0x20
    alert_rule_test:
      - eval_time: 4m
        alertname: TenureApiServerUnavailable
        exp_alerts: []
