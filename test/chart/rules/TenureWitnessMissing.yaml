# TenureWitnessMissing: the group has or had a witness, but none is a connected voter.
rule_files: [../../../charts/tenure/files/rules.yaml]
evaluation_interval: 1m
tests:
  - name: fires when the witness stays lost, and resolves when it returns
    interval: 1m
    input_series:
      - series: 'tenure_witness_voters_connected{namespace="shop",group="app",pod="app-0"}'
        values: 1x5 0x20 1x5
      - series: 'tenure_witnesses{namespace="shop",group="app",pod="app-0"}'
        values: 1x6 0x19 1x5
      - series: 'tenure_voters_connected{namespace="shop",group="app",pod="app-0"}'
        values: 2x5 1x20 2x5
    alert_rule_test:
      - eval_time: 14m
        alertname: TenureWitnessMissing
        exp_alerts: []
      - eval_time: 18m
        alertname: TenureWitnessMissing
        exp_alerts:
          - exp_labels: { severity: warning, namespace: shop, group: app }
            exp_annotations:
              runbook: docs/runbooks/TenureWitnessMissing.md
              summary: No witness protects group app.
              description: >-
                For 10 minutes, no witness has been a connected voter of shop/app. If all of its pods are lost at
                once, their replacements must wait for the group lease.
      - eval_time: 29m
        alertname: TenureWitnessMissing
        exp_alerts: []
  - name: fires for as long as the witnesses have no seat
    interval: 1m
    input_series:
      - series: 'tenure_witness_voters_connected{namespace="shop",group="app",pod="app-0"}'
        values: 0x150
      - series: 'tenure_witnesses{namespace="shop",group="app",pod="app-0"}'
        values: 2x150
      - series: 'tenure_voters_connected{namespace="shop",group="app",pod="app-0"}'
        values: 5x150
    alert_rule_test:
      - eval_time: 150m
        alertname: TenureWitnessMissing
        exp_alerts:
          - exp_labels: { severity: warning, namespace: shop, group: app }
            exp_annotations:
              runbook: docs/runbooks/TenureWitnessMissing.md
              summary: No witness protects group app.
              description: >-
                For 10 minutes, no witness has been a connected voter of shop/app. If all of its pods are lost at
                once, their replacements must wait for the group lease.
  - name: does not fire for a group that has never had a witness
    interval: 1m
    input_series:
      - series: 'tenure_witness_voters_connected{namespace="shop",group="app",pod="app-0"}'
        values: 0x20
      - series: 'tenure_witnesses{namespace="shop",group="app",pod="app-0"}'
        values: 0x20
      - series: 'tenure_voters_connected{namespace="shop",group="app",pod="app-0"}'
        values: 3x20
    alert_rule_test:
      - eval_time: 20m
        alertname: TenureWitnessMissing
        exp_alerts: []
  - name: does not fire when the workload is scaled to zero
    interval: 1m
    input_series:
      - series: 'tenure_witness_voters_connected{namespace="shop",group="app",pod="app-0"}'
        values: 1x5 stale
      - series: 'tenure_witnesses{namespace="shop",group="app",pod="app-0"}'
        values: 1x5 stale
      - series: 'tenure_voters_connected{namespace="shop",group="app",pod="app-0"}'
        values: 2x5 stale
    alert_rule_test:
      - eval_time: 20m
        alertname: TenureWitnessMissing
        exp_alerts: []
  - name: does not fire while the pods wait for a new group
    interval: 1m
    input_series:
      - series: 'tenure_witness_voters_connected{namespace="shop",group="app",pod="app-0"}'
        values: 1x5 0x20
      - series: 'tenure_witnesses{namespace="shop",group="app",pod="app-0"}'
        values: 1x5 0x20
      - series: 'tenure_voters_connected{namespace="shop",group="app",pod="app-0"}'
        values: 2x5 0x20
    alert_rule_test:
      - eval_time: 20m
        alertname: TenureWitnessMissing
        exp_alerts: []
