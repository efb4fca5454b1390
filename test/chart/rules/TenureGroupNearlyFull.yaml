# TenureGroupNearlyFull: the group has more than 104 members, or has had more than 80 for an hour.
rule_files: [../../../charts/tenure/files/rules.yaml]
evaluation_interval: 30s
tests:
  - name: fires when an autoscaler has kept the group beyond 80 members for an hour
    interval: 30s
    input_series:
      - series: 'tenure_members{namespace="shop",group="app",pod="app-0",kind="voter"}'
        values: 5x140
      - series: 'tenure_members{namespace="shop",group="app",pod="app-0",kind="learner"}'
        values: 70x9 76x130
      - series: 'tenure_members{namespace="shop",group="app",pod="app-1",kind="learner"}'
        values: 70x140
    alert_rule_test:
      - eval_time: 66m
        alertname: TenureGroupNearlyFull
        exp_alerts: []
      - eval_time: 68m
        alertname: TenureGroupNearlyFull
        exp_alerts:
          - exp_labels: { severity: warning, namespace: shop, group: app }
            exp_annotations:
              runbook: docs/runbooks/TenureGroupNearlyFull.md
              summary: Group app is approaching its limit of 128 members.
              description: >-
                shop/app has 81 members. Beyond 128, a new pod does not start its application. Set the chart's
                maxMembers, or TENURE_MAX_MEMBERS, for the large workload.
  - name: fires within minutes beyond the size of any rollout of 50 pods
    interval: 30s
    input_series:
      - series: 'tenure_members{namespace="shop",group="app",pod="app-0",kind="voter"}'
        values: 5x20
      - series: 'tenure_members{namespace="shop",group="app",pod="app-0",kind="learner"}'
        values: 99x9 100x10
    alert_rule_test:
      - eval_time: 6m30s
        alertname: TenureGroupNearlyFull
        exp_alerts: []
      - eval_time: 7m
        alertname: TenureGroupNearlyFull
        exp_alerts:
          - exp_labels: { severity: warning, namespace: shop, group: app }
            exp_annotations:
              runbook: docs/runbooks/TenureGroupNearlyFull.md
              summary: Group app is approaching its limit of 128 members.
              description: >-
                shop/app has 105 members. Beyond 128, a new pod does not start its application. Set the chart's
                maxMembers, or TENURE_MAX_MEMBERS, for the large workload.
