# TenureLeaderIdle: the leader's application is idle while another pod waits. alert-scenarios.test.ts has the other cases.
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
                pod's does, or one usually does. Work that runs only on the leader has stopped.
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
