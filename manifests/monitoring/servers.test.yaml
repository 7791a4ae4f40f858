# Tests for the alerts that take days to fire. Run: promtool test rules servers.test.yaml
rule_files: [alerts.yaml]
evaluation_interval: 1h
tests:
  - name: host conditions, including across a controller failover
    interval: 1h
    input_series:
      - { series: 'skep_leading', values: '1x360' }
      - { series: 'skep_node_sign{instance="a",cluster="prod",node="w1",sign="RebootNeeded"}', values: '1x100 _x260' }
      - { series: 'skep_node_sign{instance="b",cluster="prod",node="w1",sign="RebootNeeded"}', values: '_x101 1x259' }
      - { series: 'skep_node_sign{instance="a",cluster="prod",node="w2",sign="DiskFails"}', values: '1x360' }
      - { series: 'skep_node_sign{instance="a",cluster="prod",node="w3",sign="UpdatesWait"}', values: '1x360' }
    alert_rule_test:
      - { alertname: SkepRebootNeeded, eval_time: 13d }
      - alertname: SkepRebootNeeded
        eval_time: 14d1h
        exp_alerts:
          - exp_labels: { severity: warning, cluster: prod, node: w1, sign: RebootNeeded }
            exp_annotations:
              summary: w1 of prod has needed a reboot for two weeks
              description: 'Security updates on this node do not take effect until it reboots. To see which updates are waiting, run: skep status prod'
              help: docs/guides/monitoring.md#what-servers-show
              link: ''
      - alertname: SkepHostSick
        eval_time: 1h
        exp_alerts:
          - exp_labels: { severity: warning, cluster: prod, node: w2, sign: DiskFails }
            exp_annotations:
              summary: 'w2 of prod is unhealthy: DiskFails'
              description: 'For the remediation, run: skep status prod'
              help: docs/guides/monitoring.md#what-servers-show
              link: ''
