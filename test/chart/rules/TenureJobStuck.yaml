# TenureJobStuck: a run of a scheduled job is still in progress although a later one was due.
rule_files: [../../../charts/tenure/files/rules.yaml]
evaluation_interval: 30s
tests:
  - name: fires until the run ends, even if only one pod knows of the missed run
    interval: 30s
    input_series:
      - series: 'tenure_jobs_stuck{namespace="shop",group="app",pod="app-0"}'
        values: 0x200
      - series: 'tenure_jobs_stuck{namespace="shop",group="app",pod="app-1"}'
        values: 0x3 1x175 0x20
    alert_rule_test:
      - eval_time: 6m
        alertname: TenureJobStuck
        exp_alerts: []
      - eval_time: 80m
        alertname: TenureJobStuck
        exp_alerts:
          - exp_labels: { severity: warning, namespace: shop, group: app }
            exp_annotations:
              runbook: docs/runbooks/TenureJobStuck.md
              summary: A scheduled job of app is missing its runs.
              description: >-
                A run of a scheduled job in shop/app is still in progress although a later run was due. The job is
                skipped until that run ends. The command "tenure jobs" lists it as stuck.
      - eval_time: 91m
        alertname: TenureJobStuck
        exp_alerts: []
  - name: does not fire for a long run during which the other pods are denied
    interval: 30s
    input_series:
      - series: 'tenure_jobs_stuck{namespace="shop",group="app",pod="app-1"}'
        values: 0x60
      - series: 'tenure_jobs{namespace="shop",group="app",pod="app-1",outcome="running"}'
        values: 1x60
      - series: 'tenure_job_requests_total{namespace="shop",group="app",pod="app-1",outcome="busy"}'
        values: 0+1x60
    alert_rule_test:
      - eval_time: 30m
        alertname: TenureJobStuck
        exp_alerts: []
