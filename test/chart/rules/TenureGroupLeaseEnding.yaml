# TenureGroupLeaseEnding: less than 40% of the group lease remains on every pod.
rule_files: [../../../charts/tenure/files/rules.yaml]
evaluation_interval: 15s
tests:
  - name: fires when no pod observes a renewal, and keeps firing after expiry
    interval: 15s
    input_series:
      - series: 'tenure_group_lease_remaining_seconds{namespace="shop",group="app",pod="app-0"}'
        values: 240-15x16 0x20
      - series: 'tenure_group_lease_renewed_seconds{namespace="shop",group="app",pod="app-0"}'
        values: 240x36
      - series: 'tenure_group_lease_remaining_seconds{namespace="shop",group="app",pod="app-1"}'
        values: 225-15x15 0x21
      - series: 'tenure_group_lease_renewed_seconds{namespace="shop",group="app",pod="app-1"}'
        values: 225x36
    alert_rule_test:
      - eval_time: 2m15s
        alertname: TenureGroupLeaseEnding
        exp_alerts: []
      - eval_time: 2m30s
        alertname: TenureGroupLeaseEnding
        exp_alerts:
          - exp_labels: { severity: critical, namespace: shop, group: app }
            exp_annotations:
              runbook: docs/runbooks/TenureGroupLeaseEnding.md
              summary: The group lease of app is not being renewed.
              description: >-
                No pod of shop/app is renewing the group lease at the API server, and 37.5% of the lease remains. Once
                it expires, the group cannot have a leader.
      - eval_time: 6m
        alertname: TenureGroupLeaseEnding
        exp_alerts:
          - exp_labels: { severity: critical, namespace: shop, group: app }
            exp_annotations:
              runbook: docs/runbooks/TenureGroupLeaseEnding.md
              summary: The group lease of app is not being renewed.
              description: >-
                No pod of shop/app is renewing the group lease at the API server, and 0% of the lease remains. Once it
                expires, the group cannot have a leader.
  - name: fires 30 s before the default group lease of one or two pods expires
    interval: 15s
    input_series:
      - series: 'tenure_group_lease_remaining_seconds{namespace="shop",group="app",pod="app-0"}'
        values: 90-15x6
      - series: 'tenure_group_lease_renewed_seconds{namespace="shop",group="app",pod="app-0"}'
        values: 90x6
    alert_rule_test:
      - eval_time: 45s
        alertname: TenureGroupLeaseEnding
        exp_alerts: []
      - eval_time: 1m
        alertname: TenureGroupLeaseEnding
        exp_alerts:
          - exp_labels: { severity: critical, namespace: shop, group: app }
            exp_annotations:
              runbook: docs/runbooks/TenureGroupLeaseEnding.md
              summary: The group lease of app is not being renewed.
              description: >-
                No pod of shop/app is renewing the group lease at the API server, and 33.33% of the lease remains. Once
                it expires, the group cannot have a leader.
  - name: does not fire while one pod observes renewals, or for pods without a group lease
    interval: 15s
    input_series:
      - series: 'tenure_group_lease_remaining_seconds{namespace="shop",group="app",pod="app-0"}'
        values: 0x40
      - series: 'tenure_group_lease_renewed_seconds{namespace="shop",group="app",pod="app-0"}'
        values: 240x40
      - series: 'tenure_group_lease_remaining_seconds{namespace="shop",group="app",pod="app-1"}'
        values: 150x40
      - series: 'tenure_group_lease_renewed_seconds{namespace="shop",group="app",pod="app-1"}'
        values: 240x40
      - series: 'tenure_group_lease_renewed_seconds{namespace="shop",group="other",pod="new-0"}'
        values: 0x40
    alert_rule_test:
      - eval_time: 9m
        alertname: TenureGroupLeaseEnding
        exp_alerts: []
