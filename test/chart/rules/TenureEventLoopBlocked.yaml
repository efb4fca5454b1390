# TenureEventLoopBlocked: a stall is long relative to the lease duration.
rule_files: [../../../charts/tenure/files/rules.yaml]
evaluation_interval: 15s
tests:
  - name: fires once per node after a stall of more than a quarter of the lease, and resolves ten minutes later
    interval: 15s
    input_series:
      - series: 'tenure_event_loop_delay_max_seconds{namespace="shop",group="app",node="n1",pod="app-0"}'
        values: 0.01x8 0.9 0.01x80
      - series: 'tenure_lease_duration_seconds{namespace="shop",group="app",node="n1",pod="app-0"}'
        values: 2x90
      - series: 'tenure_event_loop_delay_max_seconds{namespace="shop",group="other",node="n1",pod="other-0"}'
        values: 0.01x8 0.8 0.01x80
      - series: 'tenure_lease_duration_seconds{namespace="shop",group="other",node="n1",pod="other-0"}'
        values: 2x90
      - series: 'tenure_event_loop_delay_max_seconds{namespace="shop",group="app",node="n2",pod="app-1"}'
        values: 0.4x90
      - series: 'tenure_lease_duration_seconds{namespace="shop",group="app",node="n2",pod="app-1"}'
        values: 2x90
    alert_rule_test:
      - eval_time: 2m
        alertname: TenureEventLoopBlocked
        exp_alerts: []
      - eval_time: 3m
        alertname: TenureEventLoopBlocked
        exp_alerts:
          - exp_labels: { severity: warning, namespace: shop, node: n1 }
            exp_annotations:
              runbook: docs/runbooks/TenureEventLoopBlocked.md
              summary: A sidecar on node n1 stalled.
              description: >-
                In namespace shop, the event loop of a sidecar on node n1 was delayed by 45% of the lease duration. A
                leader can lose its lease at about 30%.
      - eval_time: 13m
        alertname: TenureEventLoopBlocked
        exp_alerts: []
  - name: does not fire for the same stall with a longer lease
    interval: 15s
    input_series:
      - series: 'tenure_event_loop_delay_max_seconds{namespace="shop",group="app",node="n1",pod="app-0"}'
        values: 0.01x8 0.9 0.01x80
      - series: 'tenure_lease_duration_seconds{namespace="shop",group="app",node="n1",pod="app-0"}'
        values: 10x90
    alert_rule_test:
      - eval_time: 3m
        alertname: TenureEventLoopBlocked
        exp_alerts: []
