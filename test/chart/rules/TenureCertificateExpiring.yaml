# TenureCertificateExpiring: a certificate expires in less than a week.
rule_files: [../../../charts/tenure/files/rules.yaml]
evaluation_interval: 1m
tests:
  - name: fires a week before expiry
    interval: 15s
    input_series:
      - series: 'tenure_certificate_expiry_timestamp_seconds{namespace="shop",group="app",pod="app-0"}'
        values: 608400x400
    alert_rule_test:
      - eval_time: 50m
        alertname: TenureCertificateExpiring
        exp_alerts: []
      - eval_time: 1h5m
        alertname: TenureCertificateExpiring
        exp_alerts: []
      - eval_time: 1h20m
        alertname: TenureCertificateExpiring
        exp_alerts:
          - exp_labels: { severity: warning, namespace: shop, group: app, pod: app-0 }
            exp_annotations:
              runbook: docs/runbooks/TenureCertificateExpiring.md
              summary: The peer certificate of pod app-0 expires soon.
              description: >-
                The certificate used by shop/app-0 expires in 7.0 days. At expiry, its peer connections are closed and
                new ones are rejected.
  - name: does not fire after renewal or without TLS
    interval: 15s
    input_series:
      - series: 'tenure_certificate_expiry_timestamp_seconds{namespace="shop",group="app",pod="app-0"}'
        values: 600000x20 8000000x100
      - series: 'tenure_is_leader{namespace="shop",group="app",pod="app-1"}'
        values: 1x100
    alert_rule_test:
      - eval_time: 9m
        alertname: TenureCertificateExpiring
        exp_alerts: []
      - eval_time: 20m
        alertname: TenureCertificateExpiring
        exp_alerts: []
