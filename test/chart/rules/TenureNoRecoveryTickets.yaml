# TenureNoRecoveryTickets: no voter has a recovery ticket, although the group should use them.
rule_files: [../../../charts/tenure/files/rules.yaml]
evaluation_interval: 15s
tests:
  - name: fires after 10 minutes without tickets
    interval: 15s
    input_series:
      - series: 'tenure_recovery_tickets{namespace="shop",group="app",pod="app-0"}'
        values: 3x4 0x60
      - series: 'tenure_recovery_tickets_expected{namespace="shop",group="app",pod="app-0"}'
        values: 3x64
    alert_rule_test:
      - eval_time: 10m
        alertname: TenureNoRecoveryTickets
        exp_alerts: []
      - eval_time: 12m
        alertname: TenureNoRecoveryTickets
        exp_alerts:
          - exp_labels: { severity: warning, namespace: shop, group: app }
            exp_annotations:
              runbook: docs/runbooks/TenureNoRecoveryTickets.md
              summary: Group app has no recovery tickets.
              description: >-
                No voter of shop/app has had a recovery ticket for 10 minutes. A loss of quorum would last until the
                group lease expires.
  - name: does not fire for a single pod, or without fast recovery
    interval: 15s
    input_series:
      - series: 'tenure_recovery_tickets{namespace="shop",group="app",pod="app-0"}'
        values: 0x60
      - series: 'tenure_recovery_tickets_expected{namespace="shop",group="app",pod="app-0"}'
        values: 0x60
    alert_rule_test:
      - eval_time: 12m
        alertname: TenureNoRecoveryTickets
        exp_alerts: []
  - name: does not fire if only a partitioned pod sees no tickets
    interval: 15s
    input_series:
      - series: 'tenure_recovery_tickets{namespace="shop",group="app",pod="app-0"}'
        values: 2x60
      - series: 'tenure_recovery_tickets{namespace="shop",group="app",pod="app-1"}'
        values: 0x60
      - series: 'tenure_recovery_tickets_expected{namespace="shop",group="app",pod="app-0"}'
        values: 3x60
      - series: 'tenure_recovery_tickets_expected{namespace="shop",group="app",pod="app-1"}'
        values: 3x60
    alert_rule_test:
      - eval_time: 12m
        alertname: TenureNoRecoveryTickets
        exp_alerts: []
