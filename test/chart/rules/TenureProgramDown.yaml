# TenureProgramDown: the leader's program is not ready, or is in a crash loop.
rule_files: [../../../charts/tenure/files/rules.yaml]
evaluation_interval: 30s
tests:
  - name: fires while the program fails its readiness probe
    interval: 30s
    input_series:
      - series: 'tenure_is_leader{namespace="shop",group="app",pod="app-0"}'
        values: 1x20
      - series: 'tenure_program_state{namespace="shop",group="app",pod="app-0",state="ready"}'
        values: 0x11 1x8
      - series: 'tenure_program_state{namespace="shop",group="app",pod="app-0",state="starting"}'
        values: 1 0x19
      - series: 'tenure_program_failures_total{namespace="shop",group="app",pod="app-0"}'
        values: 0x20
    alert_rule_test:
      - eval_time: 2m
        alertname: TenureProgramDown
        exp_alerts: []
      - eval_time: 3m
        alertname: TenureProgramDown
        exp_alerts: &firing
          - exp_labels: { severity: critical, namespace: shop, group: app }
            exp_annotations:
              runbook: docs/runbooks/TenureProgramDown.md
              summary: The program of group app is not working.
              description: >-
                For 2 minutes, the application of shop/app has kept failing as the leader, or the program that
                tenure-run starts has not been ready.
      - eval_time: 6m30s
        alertname: TenureProgramDown
        exp_alerts: []
  - name: fires while every pod waits for its restart and a sidecar holds the lock without a program
    interval: 30s
    input_series:
      - series: 'tenure_is_leader{namespace="shop",group="app",pod="app-0"}'
        values: 1x9 0x30
      - series: 'tenure_is_leader{namespace="shop",group="app",pod="app-1"}'
        values: 0x40
      - series: 'tenure_is_leader{namespace="shop",group="app",pod="app-2"}'
        values: 0x9 1x30
      - series: 'tenure_wants_leadership{namespace="shop",group="app",pod="app-0"}'
        values: 0x40
      - series: 'tenure_wants_leadership{namespace="shop",group="app",pod="app-1"}'
        values: 0x40
      - series: 'tenure_wants_leadership{namespace="shop",group="app",pod="app-2"}'
        values: 0x40
      - series: 'tenure_program_state{namespace="shop",group="app",pod="app-0",state="ready"}'
        values: 0x40
      - series: 'tenure_program_state{namespace="shop",group="app",pod="app-1",state="ready"}'
        values: 0x40
      - series: 'tenure_program_state{namespace="shop",group="app",pod="app-2",state="ready"}'
        values: 0x40
      - series: 'tenure_program_failures_total{namespace="shop",group="app",pod="app-0"}'
        values: 0 2 3 4x2 5x4 6x10 7x10 8x7
      - series: 'tenure_program_failures_total{namespace="shop",group="app",pod="app-1"}'
        values: 0 2 3 4x2 5x4 6x10 7x10 8x7
      - series: 'tenure_program_failures_total{namespace="shop",group="app",pod="app-2"}'
        values: 0 2 3 4x2 5x4 6x10 7x10 8x7
    alert_rule_test:
      - eval_time: 1m30s
        alertname: TenureProgramDown
        exp_alerts: []
      - eval_time: 2m30s
        alertname: TenureProgramDown
        exp_alerts: *firing
      - eval_time: 10m
        alertname: TenureProgramDown
        exp_alerts: *firing
      - eval_time: 19m
        alertname: TenureProgramDown
        exp_alerts: *firing
  - name: fires when a crash loop moves between pods whose program is ready at every scrape
    interval: 30s
    input_series:
      - series: 'tenure_is_leader{namespace="shop",group="app",pod="app-0"}'
        values: 1 0 0 1 0 0 1 0 0 1 0 0 1
      - series: 'tenure_is_leader{namespace="shop",group="app",pod="app-1"}'
        values: 0 1 0 0 1 0 0 1 0 0 1 0 0
      - series: 'tenure_is_leader{namespace="shop",group="app",pod="app-2"}'
        values: 0 0 1 0 0 1 0 0 1 0 0 1 0
      - series: 'tenure_program_state{namespace="shop",group="app",pod="app-0",state="ready"}'
        values: 1 0 0 1 0 0 1 0 0 1 0 0 1
      - series: 'tenure_program_state{namespace="shop",group="app",pod="app-1",state="ready"}'
        values: _ 1 0 0 1 0 0 1 0 0 1 0 0
      - series: 'tenure_program_state{namespace="shop",group="app",pod="app-2",state="ready"}'
        values: _ _ 1 0 0 1 0 0 1 0 0 1 0
      - series: 'tenure_program_failures_total{namespace="shop",group="app",pod="app-0"}'
        values: 0 1x2 2x2 3x2 4x2
      - series: 'tenure_program_failures_total{namespace="shop",group="app",pod="app-1"}'
        values: 0x1 1x2 2x2 3x2 4x1
      - series: 'tenure_program_failures_total{namespace="shop",group="app",pod="app-2"}'
        values: 0x2 1x2 2x2 3x2 4
    alert_rule_test:
      - eval_time: 2m
        alertname: TenureProgramDown
        exp_alerts: []
      - eval_time: 4m
        alertname: TenureProgramDown
        exp_alerts: *firing
      - eval_time: 6m
        alertname: TenureProgramDown
        exp_alerts: *firing
  - name: fires when the program keeps starting after a failed startup probe
    interval: 30s
    input_series:
      - series: 'tenure_is_leader{namespace="shop",group="app",pod="app-0"}'
        values: 1x9 0x10
      - series: 'tenure_is_leader{namespace="shop",group="app",pod="app-1"}'
        values: 0x9 1x10
      - series: 'tenure_program_state{namespace="shop",group="app",pod="app-0",state="ready"}'
        values: 0x20
      - series: 'tenure_program_state{namespace="shop",group="app",pod="app-0",state="starting"}'
        values: 1x9 0x10
      - series: 'tenure_program_failures_total{namespace="shop",group="app",pod="app-0"}'
        values: 0x9 1x10
      - series: 'tenure_program_state{namespace="shop",group="app",pod="app-1",state="ready"}'
        values: _x10 0x10
      - series: 'tenure_program_state{namespace="shop",group="app",pod="app-1",state="starting"}'
        values: _x10 1x10
      - series: 'tenure_program_failures_total{namespace="shop",group="app",pod="app-1"}'
        values: 0x20
    alert_rule_test:
      - eval_time: 4m30s
        alertname: TenureProgramDown
        exp_alerts: []
      - eval_time: 7m30s
        alertname: TenureProgramDown
        exp_alerts: *firing
  - name: fires while an idle pod without a program leads
    interval: 30s
    input_series:
      - series: 'tenure_is_leader{namespace="shop",group="app",pod="app-0"}'
        values: 0x10
      - series: 'tenure_program_state{namespace="shop",group="app",pod="app-0",state="ready"}'
        values: 0x10
      - series: 'tenure_is_leader{namespace="shop",group="app",pod="app-1"}'
        values: 1x10
      - series: 'tenure_wants_leadership{namespace="shop",group="app",pod="app-1"}'
        values: 0x10
    alert_rule_test:
      - eval_time: 3m
        alertname: TenureProgramDown
        exp_alerts: *firing
  - name: does not fire in a handover to a program that takes 5 minutes to start
    interval: 30s
    input_series:
      - series: 'tenure_is_leader{namespace="shop",group="app",pod="app-0"}'
        values: 1x3 0x16
      - series: 'tenure_program_state{namespace="shop",group="app",pod="app-0",state="ready"}'
        values: 1x3 0x16
      - series: 'tenure_program_state{namespace="shop",group="app",pod="app-0",state="starting"}'
        values: 0x20
      - series: 'tenure_program_failures_total{namespace="shop",group="app",pod="app-0"}'
        values: 0x20
      - series: 'tenure_is_leader{namespace="shop",group="app",pod="app-1"}'
        values: 0x4 1x15
      - series: 'tenure_program_state{namespace="shop",group="app",pod="app-1",state="ready"}'
        values: _x5 0x9 1x5
      - series: 'tenure_program_state{namespace="shop",group="app",pod="app-1",state="starting"}'
        values: _x5 1x9 0x5
      - series: 'tenure_program_failures_total{namespace="shop",group="app",pod="app-1"}'
        values: 0x20
    alert_rule_test:
      - eval_time: 2m30s
        alertname: TenureProgramDown
        exp_alerts: []
      - eval_time: 4m30s
        alertname: TenureProgramDown
        exp_alerts: []
      - eval_time: 7m
        alertname: TenureProgramDown
        exp_alerts: []
      - eval_time: 10m
        alertname: TenureProgramDown
        exp_alerts: []
  - name: fires when the program crashes every three minutes
    interval: 1m
    input_series:
      - series: 'tenure_is_leader{namespace="shop",group="app",pod="app-0"}'
        values: 1x15
      - series: 'tenure_program_state{namespace="shop",group="app",pod="app-0",state="ready"}'
        values: 1x15
      - series: 'tenure_program_failures_total{namespace="shop",group="app",pod="app-0"}'
        values: 0 1x2 2x2 3x2 4x2 5x2
    alert_rule_test:
      - eval_time: 12m
        alertname: TenureProgramDown
        exp_alerts: *firing
  - name: does not begin to fire after a short crash loop has been repaired
    interval: 30s
    input_series:
      - series: 'tenure_is_leader{namespace="shop",group="app",pod="app-0"}'
        values: 1x20
      - series: 'tenure_program_state{namespace="shop",group="app",pod="app-0",state="ready"}'
        values: 1 0 0 1x17
      - series: 'tenure_program_failures_total{namespace="shop",group="app",pod="app-0"}'
        values: 0 3 5x18
    alert_rule_test:
      - eval_time: 2m30s
        alertname: TenureProgramDown
        exp_alerts: []
      - eval_time: 5m
        alertname: TenureProgramDown
        exp_alerts: []
  - name: does not fire after a single crash and a failover
    interval: 30s
    input_series:
      - series: 'tenure_is_leader{namespace="shop",group="app",pod="app-0"}'
        values: 1x3 0x16
      - series: 'tenure_program_state{namespace="shop",group="app",pod="app-0",state="ready"}'
        values: 1x3 0x16
      - series: 'tenure_program_failures_total{namespace="shop",group="app",pod="app-0"}'
        values: 0x3 1x16
      - series: 'tenure_is_leader{namespace="shop",group="app",pod="app-1"}'
        values: 0x3 1x16
      - series: 'tenure_program_state{namespace="shop",group="app",pod="app-1",state="ready"}'
        values: _x4 0 1x15
      - series: 'tenure_program_state{namespace="shop",group="app",pod="app-1",state="starting"}'
        values: _x4 1 0x15
      - series: 'tenure_program_failures_total{namespace="shop",group="app",pod="app-1"}'
        values: 0x20
    alert_rule_test:
      - eval_time: 3m
        alertname: TenureProgramDown
        exp_alerts: []
      - eval_time: 4m30s
        alertname: TenureProgramDown
        exp_alerts: []
      - eval_time: 10m
        alertname: TenureProgramDown
        exp_alerts: []
  - name: does not fire while a pod leads that reports no program
    interval: 30s
    input_series:
      - series: 'tenure_is_leader{namespace="shop",group="app",pod="app-0"}'
        values: 0x10
      - series: 'tenure_program_state{namespace="shop",group="app",pod="app-0",state="ready"}'
        values: 0x10
      - series: 'tenure_is_leader{namespace="shop",group="app",pod="app-1"}'
        values: 1x10
      - series: 'tenure_wants_leadership{namespace="shop",group="app",pod="app-1"}'
        values: 1x10
    alert_rule_test:
      - eval_time: 5m
        alertname: TenureProgramDown
        exp_alerts: []
