# TenureLeaderIdle: when the alert begins and ends. alert-scenarios.test.ts has the stories of whole groups.
rule_files: [../../../charts/tenure/files/rules.yaml]
evaluation_interval: 15s
tests:
  - name: fires when a worker has waited behind an idle leader for 2 minutes
    interval: 15s
    input_series:
      - series: 'tenure_is_leader{namespace="shop",group="app",pod="web-0"}'
        values: 1x28
      - series: 'tenure_wants_leadership{namespace="shop",group="app",pod="web-0"}'
        values: 0x28
      - series: 'tenure_is_leader{namespace="shop",group="app",pod="worker-0"}'
        values: 0x28
      - series: 'tenure_wants_leadership{namespace="shop",group="app",pod="worker-0"}'
        values: 0x3 1x24
    alert_rule_test:
      - eval_time: 2m30s
        alertname: TenureLeaderIdle
        exp_alerts: []
      - eval_time: 3m30s
        alertname: TenureLeaderIdle
        exp_alerts:
          - exp_labels: { severity: critical, namespace: shop, group: app }
            exp_annotations:
              runbook: docs/runbooks/TenureLeaderIdle.md
              summary: The leader of group app is idle.
              description: >-
                For 2 minutes, the application in the leader of shop/app has not requested leadership, although another
                pod's does. Work that runs only on the leader has stopped.
  - name: does not fire when the worker takes over
    interval: 15s
    input_series:
      - series: 'tenure_is_leader{namespace="shop",group="app",pod="web-0"}'
        values: 1x5 0x22
      - series: 'tenure_wants_leadership{namespace="shop",group="app",pod="web-0"}'
        values: 0x28
      - series: 'tenure_is_leader{namespace="shop",group="app",pod="worker-0"}'
        values: 0x5 1x22
      - series: 'tenure_wants_leadership{namespace="shop",group="app",pod="worker-0"}'
        values: 0x3 1x24
    alert_rule_test:
      - eval_time: 3m30s
        alertname: TenureLeaderIdle
        exp_alerts: []
      - eval_time: 6m
        alertname: TenureLeaderIdle
        exp_alerts: []
  - name: does not fire when no application requests leadership
    interval: 15s
    input_series:
      - series: 'tenure_is_leader{namespace="shop",group="app",pod="web-0"}'
        values: 1x28
      - series: 'tenure_wants_leadership{namespace="shop",group="app",pod="web-0"}'
        values: 0x28
      - series: 'tenure_is_leader{namespace="shop",group="app",pod="web-1"}'
        values: 0x28
      - series: 'tenure_wants_leadership{namespace="shop",group="app",pod="web-1"}'
        values: 0x28
    alert_rule_test:
      - eval_time: 6m
        alertname: TenureLeaderIdle
        exp_alerts: []
  - name: warns for a new group until its polling resumes, despite a single poll or a restart of the sidecar
    interval: 30s
    input_series:
      - series: 'tenure_is_leader{namespace="shop",group="app",pod="app-0"}'
        values: 1x50
      - series: 'tenure_wants_leadership{namespace="shop",group="app",pod="app-0"}'
        values: 1x6 0x39 1x3
      - series: 'tenure_application_silent_seconds{namespace="shop",group="app",pod="app-0"}'
        values: 0x6 30+30x19 5+30x19 0x3
    promql_expr_test:
      - eval_time: 6m
        expr: count(ALERTS{alertname="TenureLeaderIdle",alertstate="firing"})
        exp_samples: [{ labels: "{}", value: 1 }]
      - eval_time: 23m
        expr: count(ALERTS{alertname="TenureLeaderIdle",alertstate="firing"})
        exp_samples: [{ labels: "{}", value: 1 }]
    alert_rule_test:
      - eval_time: 6m
        alertname: TenureLeaderIdle
        exp_alerts:
          - exp_labels: { severity: warning, namespace: shop, group: app }
            exp_annotations:
              runbook: docs/runbooks/TenureLeaderIdle.md
              summary: No application of group app is polling.
              description: >-
                For 2 minutes, no application in shop/app has requested leadership, although one usually does. Unless it
                is busy or paused on purpose, its work has stopped.
      - eval_time: 24m
        alertname: TenureLeaderIdle
        exp_alerts: []
