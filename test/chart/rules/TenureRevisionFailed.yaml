# TenureRevisionFailed: a verified rollout has stalled.
rule_files: [../../../charts/tenure/files/rules.yaml]
evaluation_interval: 30s
tests:
  - name: fires from the failure until the rollback, and not during the trial
    interval: 30s
    input_series:
      - series: 'tenure_revision_state{namespace="shop",group="app",pod="app-2",state="untried"}'
        values: 1x9 0x10 stale
      - series: 'tenure_revision_state{namespace="shop",group="app",pod="app-2",state="failed"}'
        values: 0x9 1x10 stale
      - series: 'tenure_revision_state{namespace="shop",group="app",pod="app-0",state="proven"}'
        values: 1x40
    alert_rule_test:
      - eval_time: 4m
        alertname: TenureRevisionFailed
        exp_alerts: []
      - eval_time: 7m
        alertname: TenureRevisionFailed
        exp_alerts:
          - exp_labels: { severity: warning, namespace: shop, group: app, pod: app-2 }
            exp_annotations:
              runbook: docs/runbooks/TenureRevisionFailed.md
              summary: The revision of pod app-2 failed as the leader.
              description: >-
                The rollout of shop/app has stalled, because the revision of pod app-2 failed as the leader. The command
                "tenure status" shows the reason, and whether a rollback will help. To retry the revision, run "tenure
                transfer --to app-2".
      - eval_time: 12m
        alertname: TenureRevisionFailed
        exp_alerts: []
