# TenureAllPodsExcluded: no pod may lead, and a label excludes at least one.
rule_files: [../../../charts/tenure/files/rules.yaml]
evaluation_interval: 30s
tests:
  - name: fires 5 minutes after the last pod that could lead has gone, although a locks-only pod remains
    interval: 30s
    input_series:
      - series: 'tenure_excluded_by_label{namespace="shop",group="app",pod="canary"}'
        values: 1x40
      - series: 'tenure_eligible{namespace="shop",group="app",pod="canary"}'
        values: 0x40
      - series: 'tenure_eligible{namespace="shop",group="app",pod="stable"}'
        values: 1x19 stale
      - series: 'tenure_eligible{namespace="shop",group="app",pod="web"}'
        values: 1x40
      - series: 'tenure_locks_only{namespace="shop",group="app",pod="web"}'
        values: 1x40
    alert_rule_test:
      - eval_time: 14m30s
        alertname: TenureAllPodsExcluded
        exp_alerts: []
      - eval_time: 15m
        alertname: TenureAllPodsExcluded
        exp_alerts:
          - exp_labels: { severity: warning, namespace: shop, group: app }
            exp_annotations:
              runbook: docs/runbooks/TenureAllPodsExcluded.md
              summary: Every pod of group app is excluded from leadership.
              description: >-
                For 5 minutes, the label tenure/eligible has left shop/app without a pod that may lead. Unless the
                group is a preview, its work has stopped.
