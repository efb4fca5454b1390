# TenureFlapping: leadership changes too often within 15 minutes.
rule_files: [../../../charts/tenure/files/rules.yaml]
evaluation_interval: 15s
tests:
  - name: fires above six leadership changes across all pods
    interval: 15s
    input_series:
      - series: 'tenure_tenures_total{namespace="shop",group="app",pod="app-0"}'
        values: 0x20 1x10 2x10 3x10 4x70
      - series: 'tenure_tenures_total{namespace="shop",group="app",pod="app-1"}'
        values: 0x20 1x10 2x10 3x10 4x70
    alert_rule_test:
      - eval_time: 10m
        alertname: TenureFlapping
        exp_alerts: []
      - eval_time: 15m
        alertname: TenureFlapping
        exp_alerts:
          - exp_labels: { severity: warning, namespace: shop, group: app }
            exp_annotations:
              runbook: docs/runbooks/TenureFlapping.md
              summary: Leadership of group app changes too often.
              description: >-
                Leadership of shop/app changed 8 times in the last 15 minutes. The group has no leader during each
                change.
      - eval_time: 29m
        alertname: TenureFlapping
        exp_alerts: []
  - name: does not fire during a rollout of five pods
    interval: 15s
    input_series:
      - series: 'tenure_tenures_total{namespace="shop",group="app",pod="app-0"}'
        values: 0x20 1x80
      - series: 'tenure_tenures_total{namespace="shop",group="app",pod="app-1"}'
        values: 0x30 1x70
      - series: 'tenure_tenures_total{namespace="shop",group="app",pod="app-2"}'
        values: 0x40 1x60
      - series: 'tenure_tenures_total{namespace="shop",group="app",pod="app-3"}'
        values: 0x50 1x50
      - series: 'tenure_tenures_total{namespace="shop",group="app",pod="app-4"}'
        values: 0x60 1x40
    alert_rule_test:
      - eval_time: 15m
        alertname: TenureFlapping
        exp_alerts: []
      - eval_time: 20m
        alertname: TenureFlapping
        exp_alerts: []
  - name: counts a pod once even if it is scraped twice
    interval: 15s
    input_series:
      - series: 'tenure_tenures_total{namespace="shop",group="app",pod="app-0",instance="a"}'
        values: 0x20 1x10 2x10 3x10 4x70
      - series: 'tenure_tenures_total{namespace="shop",group="app",pod="app-0",instance="b"}'
        values: 0x20 1x10 2x10 3x10 4x70
    alert_rule_test:
      - eval_time: 15m
        alertname: TenureFlapping
        exp_alerts: []
  - name: keeps firing while the only pod fails after each of a library's longest pauses
    interval: 15s
    input_series:
      - series: 'tenure_tenures_total{namespace="shop",group="app",pod="app-0"}'
        values: 0+1x240
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertname="TenureFlapping",alertstate="firing"}[57m1s])
        eval_time: 1h
        exp_samples:
          - labels: '{alertname="TenureFlapping",alertstate="firing",severity="warning",namespace="shop",group="app"}'
            value: 229
