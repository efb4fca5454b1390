# TenureRedundancyLost: the group has shrunk to one or two voters.
rule_files: [../../../charts/tenure/files/rules.yaml]
evaluation_interval: 1m
tests:
  - name: fires when one of three pods stays lost, and resolves when it is replaced
    interval: 15s
    input_series:
      - series: 'tenure_voters_connected{namespace="shop",group="app",pod="app-0"}'
        values: 3x60 2x60 3x20
    alert_rule_test:
      - eval_time: 24m
        alertname: TenureRedundancyLost
        exp_alerts: []
      - eval_time: 26m
        alertname: TenureRedundancyLost
        exp_alerts:
          - exp_labels: { severity: warning, namespace: shop, group: app }
            exp_annotations:
              runbook: docs/runbooks/TenureRedundancyLost.md
              summary: Group app has lost its redundancy.
              description: >-
                For 10 minutes, shop/app has had fewer voters than before, or fewer that can lead (currently 2). A
                failover needs two voters that can lead, and either a third voter or the API server.
      - eval_time: 32m
        alertname: TenureRedundancyLost
        exp_alerts: []
  - name: fires when one of two pods stays lost, and accepts the new size after two hours
    interval: 15s
    input_series:
      - series: 'tenure_voters_connected{namespace="shop",group="app",pod="app-0"}'
        values: 2x60 1x600
    alert_rule_test:
      - eval_time: 26m
        alertname: TenureRedundancyLost
        exp_alerts:
          - exp_labels: { severity: warning, namespace: shop, group: app }
            exp_annotations:
              runbook: docs/runbooks/TenureRedundancyLost.md
              summary: Group app has lost its redundancy.
              description: >-
                For 10 minutes, shop/app has had fewer voters than before, or fewer that can lead (currently 1). A
                failover needs two voters that can lead, and either a third voter or the API server.
      - eval_time: 2h
        alertname: TenureRedundancyLost
        exp_alerts:
          - exp_labels: { severity: warning, namespace: shop, group: app }
            exp_annotations:
              runbook: docs/runbooks/TenureRedundancyLost.md
              summary: Group app has lost its redundancy.
              description: >-
                For 10 minutes, shop/app has had fewer voters than before, or fewer that can lead (currently 1). A
                failover needs two voters that can lead, and either a third voter or the API server.
      - eval_time: 2h20m
        alertname: TenureRedundancyLost
        exp_alerts: []
  - name: does not fire when five voters become three
    interval: 15s
    input_series:
      - series: 'tenure_voters_connected{namespace="shop",group="app",pod="app-0"}'
        values: 5x60 3x100
    alert_rule_test:
      - eval_time: 35m
        alertname: TenureRedundancyLost
        exp_alerts: []
  - name: does not fire after the surge of a rolling update
    interval: 15s
    input_series:
      - series: 'tenure_voters_connected{namespace="shop",group="app",pod="app-0"}'
        values: 1x60 2x12 1x100
    alert_rule_test:
      - eval_time: 35m
        alertname: TenureRedundancyLost
        exp_alerts: []
  - name: uses the best-connected pod instead of a partitioned one
    interval: 15s
    input_series:
      - series: 'tenure_voters_connected{namespace="shop",group="app",pod="app-0"}'
        values: 3x160
      - series: 'tenure_voters_connected{namespace="shop",group="app",pod="app-1"}'
        values: 3x60 1x100
    alert_rule_test:
      - eval_time: 35m
        alertname: TenureRedundancyLost
        exp_alerts: []
  - name: fires when witnesses keep three voters, but only one of three pods is left
    interval: 15s
    input_series:
      - series: 'tenure_voters_connected{namespace="shop",group="app",pod="app-0"}'
        values: 5x60 3x100
      - series: 'tenure_eligible_voters_connected{namespace="shop",group="app",pod="app-0"}'
        values: 3x60 1x100
    alert_rule_test:
      - eval_time: 26m
        alertname: TenureRedundancyLost
        exp_alerts:
          - exp_labels: { severity: warning, namespace: shop, group: app }
            exp_annotations:
              runbook: docs/runbooks/TenureRedundancyLost.md
              summary: Group app has lost its redundancy.
              description: >-
                For 10 minutes, shop/app has had fewer voters than before, or fewer that can lead (currently 1). A
                failover needs two voters that can lead, and either a third voter or the API server.
  - name: does not fire after an upgrade whose surge provides the first sample of the voters that can lead
    interval: 15s
    input_series:
      - series: 'tenure_voters_connected{namespace="shop",group="app",pod="app-0"}'
        values: 2x60 3x12 2x100
      - series: 'tenure_eligible_voters_connected{namespace="shop",group="app",pod="app-0"}'
        values: _x60 2x12 1x100
    alert_rule_test:
      - eval_time: 35m
        alertname: TenureRedundancyLost
        exp_alerts: []
