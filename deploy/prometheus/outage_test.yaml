# promtool test rules outage_test.yaml: one outage pages once.
#
# The query counts the minutes in which any critical alert has fired so far. It is checked in the first and the last minute of each page,
# and at the end, so a gap or a second alert changes the count.
rule_files: [rules.yaml]
evaluation_interval: 1m
tests:
  - name: the leader does not deliver from minute 10 to 19, whatever its standby reports
    interval: 1m
    input_series:
      - {series: 'up{job="scomconnector", instance="a"}', values: '1x34'}
      - {series: 'scomconnector_is_leader{job="scomconnector", instance="a"}', values: '1x34'}
      - {series: 'scomconnector_has_leader{job="scomconnector", instance="a"}', values: '1x34'}
      - {series: 'scomconnector_verdict{job="scomconnector", instance="a", level="stopped"}', values: '0x9 1x9 0x14'}
      - {series: 'up{job="scomconnector", instance="b"}', values: '1x34'}
      - {series: 'scomconnector_is_leader{job="scomconnector", instance="b"}', values: '0x34'}
      - {series: 'scomconnector_has_leader{job="scomconnector", instance="b"}', values: '1x34'}
      - {series: 'scomconnector_verdict{job="scomconnector", instance="b", level="stopped"}', values: '1x9 0x24'}
    promql_expr_test:
      - expr: &minutes sum by (job) (count_over_time(ALERTS{severity="critical", alertstate="firing"}[1d]))
        eval_time: 15m
        exp_samples:
          - {labels: '{job="scomconnector"}', value: 1}
      - expr: *minutes
        eval_time: 24m
        exp_samples:
          - {labels: '{job="scomconnector"}', value: 10}
      - expr: *minutes
        eval_time: 34m
        exp_samples:
          - {labels: '{job="scomconnector"}', value: 10}
    alert_rule_test:
      - eval_time: 15m
        alertname: ScomconnectorNotDelivering
        exp_alerts:
          - exp_labels: {severity: critical, job: "scomconnector"}
            exp_annotations:
              summary: "scomconnector: alerts are not reaching the people on call"
              description: "For five minutes, a destination which pages people has got no alerts, or no destination has. The Overview page of any node shows the cause and what to do; if no page opens, start the service on each machine. Nothing is lost: SCOM keeps the alerts, and they are sent once the cause is fixed. This alert resolves five minutes later."
              runbook_url: "docs/alerts.md#scomconnectornotdelivering"
  - name: SCOM stops, then the leader is off for three minutes, then the standby leads in vain
    interval: 1m
    input_series:
      - {series: 'up{job="scomconnector", instance="a"}', values: '1x12 0x2 1x9'}
      - {series: 'scomconnector_is_leader{job="scomconnector", instance="a"}', values: '1x12 stale _x2 0x9'}
      - {series: 'scomconnector_has_leader{job="scomconnector", instance="a"}', values: '1x12 stale _x2 1x9'}
      - {series: 'scomconnector_verdict{job="scomconnector", instance="a", level="stopped"}', values: '0x9 1x2 stale _x2 1x9'}
      - {series: 'up{job="scomconnector", instance="b"}', values: '1x25'}
      - {series: 'scomconnector_is_leader{job="scomconnector", instance="b"}', values: '0x15 1x9'}
      - {series: 'scomconnector_has_leader{job="scomconnector", instance="b"}', values: '1x12 0x2 1x9'}
      - {series: 'scomconnector_verdict{job="scomconnector", instance="b", level="stopped"}', values: '0x9 1x15'}
    promql_expr_test:
      - expr: *minutes
        eval_time: 15m
        exp_samples:
          - {labels: '{job="scomconnector"}', value: 1}
      - expr: *minutes
        eval_time: 25m
        exp_samples:
          - {labels: '{job="scomconnector"}', value: 11}
  - name: causes alternate for 20 minutes, and a new leader reports delivery for one of them
    interval: 1m
    input_series:
      - {series: 'up{job="scomconnector", instance="a"}', values: '1x11 0x1 1x3 0x5 1x5'}
      - {series: 'scomconnector_is_leader{job="scomconnector", instance="a"}', values: '1x11 stale _ 0x3 stale _x5 1x5'}
      - {series: 'scomconnector_has_leader{job="scomconnector", instance="a"}', values: '1x11 stale _ 0x1 1x1 stale _x5 1x5'}
      - {series: 'scomconnector_verdict{job="scomconnector", instance="a", level="stopped"}', values: '0x9 1x1 stale _ 1x3 stale _x5 1x5'}
      - {series: 'up{job="scomconnector", instance="b"}', values: '1x17 0x5 1x5'}
      - {series: 'scomconnector_is_leader{job="scomconnector", instance="b"}', values: '0x12 1 0x1 1x1 stale _x5 0x5'}
      - {series: 'scomconnector_has_leader{job="scomconnector", instance="b"}', values: '1x11 0 1 0x1 1x1 stale _x5 1x5'}
      - {series: 'scomconnector_verdict{job="scomconnector", instance="b", level="stopped"}', values: '0x9 1x2 0 1x3 stale _x5 1x5'}
    promql_expr_test:
      - expr: *minutes
        eval_time: 16m
        exp_samples:
          - {labels: '{job="scomconnector"}', value: 1}
      - expr: *minutes
        eval_time: 29m
        exp_samples:
          - {labels: '{job="scomconnector"}', value: 14}
  - name: a former leader is cut off beside a leader that delivers
    interval: 1m
    input_series:
      - {series: 'up{job="scomconnector", instance="a"}', values: '1x29'}
      - {series: 'scomconnector_is_leader{job="scomconnector", instance="a"}', values: '1x29'}
      - {series: 'scomconnector_has_leader{job="scomconnector", instance="a"}', values: '1x29'}
      - {series: 'scomconnector_verdict{job="scomconnector", instance="a", level="stopped"}', values: '0x9 1x19'}
      - {series: 'up{job="scomconnector", instance="b"}', values: '1x29'}
      - {series: 'scomconnector_is_leader{job="scomconnector", instance="b"}', values: '0x10 1x18'}
      - {series: 'scomconnector_has_leader{job="scomconnector", instance="b"}', values: '1x9 0 1x18'}
      - {series: 'scomconnector_verdict{job="scomconnector", instance="b", level="stopped"}', values: '0x9 1 0x18'}
    promql_expr_test:
      - expr: *minutes
        eval_time: 29m
  - name: two leaders, and neither delivers
    interval: 1m
    input_series:
      - {series: 'up{job="scomconnector", instance="a"}', values: '1x29'}
      - {series: 'scomconnector_is_leader{job="scomconnector", instance="a"}', values: '1x29'}
      - {series: 'scomconnector_has_leader{job="scomconnector", instance="a"}', values: '1x29'}
      - {series: 'scomconnector_verdict{job="scomconnector", instance="a", level="stopped"}', values: '0x9 1x19'}
      - {series: 'up{job="scomconnector", instance="b"}', values: '1x29'}
      - {series: 'scomconnector_is_leader{job="scomconnector", instance="b"}', values: '0x10 1x18'}
      - {series: 'scomconnector_has_leader{job="scomconnector", instance="b"}', values: '1x9 0 1x18'}
      - {series: 'scomconnector_verdict{job="scomconnector", instance="b", level="stopped"}', values: '0x9 1x19'}
    promql_expr_test:
      - expr: *minutes
        eval_time: 15m
        exp_samples:
          - {labels: '{job="scomconnector"}', value: 1}
      - expr: *minutes
        eval_time: 29m
        exp_samples:
          - {labels: '{job="scomconnector"}', value: 15}
  - name: all nodes are down for five hours, in a job with a name of its own
    interval: 1m
    input_series:
      - {series: 'up{job="connector", instance="a"}', values: '1x9 0x299 1x9'}
      - {series: 'scomconnector_is_leader{job="connector", instance="a"}', values: '1x9 stale _x299 1x9'}
      - {series: 'scomconnector_has_leader{job="connector", instance="a"}', values: '1x9 stale _x299 1x9'}
      - {series: 'scomconnector_verdict{job="connector", instance="a", level="stopped"}', values: '0x9 stale _x299 0x9'}
      - {series: 'scomconnector_build_info{job="connector", instance="a"}', values: '1x9 stale _x299 1x9'}
      - {series: 'up{job="connector", instance="b"}', values: '1x9 0x299 1x9'}
      - {series: 'scomconnector_is_leader{job="connector", instance="b"}', values: '0x9 stale _x299 0x9'}
      - {series: 'scomconnector_has_leader{job="connector", instance="b"}', values: '1x9 stale _x299 1x9'}
      - {series: 'scomconnector_verdict{job="connector", instance="b", level="stopped"}', values: '0x9 stale _x299 0x9'}
      - {series: 'scomconnector_build_info{job="connector", instance="b"}', values: '1x9 stale _x299 1x9'}
    promql_expr_test:
      - expr: *minutes
        eval_time: 15m
        exp_samples:
          - {labels: '{job="connector"}', value: 1}
      - expr: *minutes
        eval_time: 314m
        exp_samples:
          - {labels: '{job="connector"}', value: 300}
      - expr: *minutes
        eval_time: 319m
        exp_samples:
          - {labels: '{job="connector"}', value: 300}
  - name: all nodes restart within an outage, and need three minutes to find the fault again
    interval: 1m
    input_series:
      - {series: 'up{job="scomconnector", instance="a"}', values: '1x19 0x1 1x23'}
      - {series: 'scomconnector_is_leader{job="scomconnector", instance="a"}', values: '1x19 stale _ 0 1x22'}
      - {series: 'scomconnector_has_leader{job="scomconnector", instance="a"}', values: '1x19 stale _ 0 1x22'}
      - {series: 'scomconnector_verdict{job="scomconnector", instance="a", level="stopped"}', values: '0x9 1x9 stale _ 0x3 1x9 0x9'}
      - {series: 'up{job="scomconnector", instance="b"}', values: '1x19 0x1 1x23'}
      - {series: 'scomconnector_is_leader{job="scomconnector", instance="b"}', values: '0x19 stale _ 0x23'}
      - {series: 'scomconnector_has_leader{job="scomconnector", instance="b"}', values: '1x19 stale _ 0 1x22'}
      - {series: 'scomconnector_verdict{job="scomconnector", instance="b", level="stopped"}', values: '0x9 1x9 stale _ 0x3 1x9 0x9'}
    promql_expr_test:
      - expr: *minutes
        eval_time: 15m
        exp_samples:
          - {labels: '{job="scomconnector"}', value: 1}
      - expr: *minutes
        eval_time: 40m
        exp_samples:
          - {labels: '{job="scomconnector"}', value: 26}
      - expr: *minutes
        eval_time: 45m
        exp_samples:
          - {labels: '{job="scomconnector"}', value: 26}
  - name: a node that starts again and again has no leader, and hides no outage
    interval: 1m
    input_series:
      - {series: 'up{job="scomconnector", instance="a"}', values: '1x11 0 1x1 0 1x3'}
      - {series: 'scomconnector_is_leader{job="scomconnector", instance="a"}', values: '1x9 0x1 stale 0x1 stale 0x3'}
      - {series: 'scomconnector_has_leader{job="scomconnector", instance="a"}', values: '1x9 0x1 stale 0x1 stale 0x3'}
      - {series: 'scomconnector_verdict{job="scomconnector", instance="a", level="stopped"}', values: '0x11 stale 0x1 stale 0x3'}
    promql_expr_test:
      - expr: *minutes
        eval_time: 15m
        exp_samples:
          - {labels: '{job="scomconnector"}', value: 1}
      - expr: *minutes
        eval_time: 19m
        exp_samples:
          - {labels: '{job="scomconnector"}', value: 5}
  - name: each node reboots, and later both for four minutes
    interval: 1m
    input_series:
      - {series: 'up{job="scomconnector", instance="a"}', values: '1x9 0x5 1x17 0x3 1x11'}
      - {series: 'scomconnector_is_leader{job="scomconnector", instance="a"}', values: '1x9 stale _x5 0x3 1x13 stale _x3 1x11'}
      - {series: 'scomconnector_has_leader{job="scomconnector", instance="a"}', values: '1x9 stale _x5 1x17 stale _x3 1x11'}
      - {series: 'scomconnector_verdict{job="scomconnector", instance="a", level="stopped"}', values: '0x9 stale _x5 0x17 stale _x3 0x11'}
      - {series: 'up{job="scomconnector", instance="b"}', values: '1x19 0x5 1x7 0x3 1x11'}
      - {series: 'scomconnector_is_leader{job="scomconnector", instance="b"}', values: '0x10 1x8 stale _x5 0x7 stale _x3 0x11'}
      - {series: 'scomconnector_has_leader{job="scomconnector", instance="b"}', values: '1x9 0 1x8 stale _x5 1x7 stale _x3 1x11'}
      - {series: 'scomconnector_verdict{job="scomconnector", instance="b", level="stopped"}', values: '0x9 1 0x8 stale _x5 0x7 stale _x3 0x11'}
    promql_expr_test:
      - expr: *minutes
        eval_time: 49m
  - name: an outage that ends as it reaches five minutes
    interval: 1m
    input_series:
      - {series: 'up{job="scomconnector", instance="a"}', values: '1x9 0x4 1x9'}
      - {series: 'scomconnector_is_leader{job="scomconnector", instance="a"}', values: '1x9 stale _x4 1x9'}
      - {series: 'scomconnector_has_leader{job="scomconnector", instance="a"}', values: '1x9 stale _x4 1x9'}
      - {series: 'scomconnector_verdict{job="scomconnector", instance="a", level="stopped"}', values: '0x9 stale _x4 0x9'}
    promql_expr_test:
      - expr: *minutes
        eval_time: 24m
  - name: Prometheus has just started, and its first scrapes fail
    interval: 1m
    input_series:
      - {series: 'up{job="scomconnector", instance="a"}', values: '_x10 0x1 1x9'}
      - {series: 'scomconnector_is_leader{job="scomconnector", instance="a"}', values: '_x12 1x9'}
      - {series: 'scomconnector_has_leader{job="scomconnector", instance="a"}', values: '_x12 1x9'}
      - {series: 'scomconnector_verdict{job="scomconnector", instance="a", level="stopped"}', values: '_x12 0x9'}
      - {series: 'up{job="scomconnector", instance="b"}', values: '_x11 0 1x9'}
      - {series: 'scomconnector_is_leader{job="scomconnector", instance="b"}', values: '_x12 0x9'}
      - {series: 'scomconnector_has_leader{job="scomconnector", instance="b"}', values: '_x12 1x9'}
      - {series: 'scomconnector_verdict{job="scomconnector", instance="b", level="stopped"}', values: '_x12 0x9'}
    promql_expr_test:
      - expr: *minutes
        eval_time: 21m
  - name: Prometheus starts within an outage, and has never seen a node
    interval: 1m
    input_series:
      - {series: 'up{job="scomconnector", instance="a"}', values: '_x10 0x9'}
      - {series: 'up{job="scomconnector", instance="b"}', values: '_x10 0x9'}
    promql_expr_test:
      - expr: *minutes
        eval_time: 15m
        exp_samples:
          - {labels: '{job="scomconnector"}', value: 1}
      - expr: *minutes
        eval_time: 19m
        exp_samples:
          - {labels: '{job="scomconnector"}', value: 5}
  - name: only a standby can be scraped, and from minute 20 its leader does not deliver
    interval: 1m
    input_series:
      - {series: 'up{job="scomconnector", instance="a"}', values: '1x9 0x19'}
      - {series: 'scomconnector_is_leader{job="scomconnector", instance="a"}', values: '1x9 stale'}
      - {series: 'scomconnector_has_leader{job="scomconnector", instance="a"}', values: '1x9 stale'}
      - {series: 'scomconnector_verdict{job="scomconnector", instance="a", level="stopped"}', values: '0x9 stale'}
      - {series: 'up{job="scomconnector", instance="b"}', values: '1x29'}
      - {series: 'scomconnector_is_leader{job="scomconnector", instance="b"}', values: '0x29'}
      - {series: 'scomconnector_has_leader{job="scomconnector", instance="b"}', values: '1x29'}
      - {series: 'scomconnector_verdict{job="scomconnector", instance="b", level="stopped"}', values: '0x19 1x9'}
    promql_expr_test:
      - expr: *minutes
        eval_time: 25m
        exp_samples:
          - {labels: '{job="scomconnector"}', value: 1}
      - expr: *minutes
        eval_time: 29m
        exp_samples:
          - {labels: '{job="scomconnector"}', value: 5}
  - name: each of two clusters has its own outage
    interval: 1m
    input_series:
      - {series: 'up{job="scomconnector-east", instance="a"}', values: '1x44'}
      - {series: 'scomconnector_is_leader{job="scomconnector-east", instance="a"}', values: '1x44'}
      - {series: 'scomconnector_has_leader{job="scomconnector-east", instance="a"}', values: '1x44'}
      - {series: 'scomconnector_verdict{job="scomconnector-east", instance="a", level="stopped"}', values: '0x9 1x9 0x24'}
      - {series: 'up{job="scomconnector-west", instance="a"}', values: '1x21 0x9 1x12'}
      - {series: 'scomconnector_is_leader{job="scomconnector-west", instance="a"}', values: '1x21 stale _x9 1x12'}
      - {series: 'scomconnector_has_leader{job="scomconnector-west", instance="a"}', values: '1x21 stale _x9 1x12'}
      - {series: 'scomconnector_verdict{job="scomconnector-west", instance="a", level="stopped"}', values: '0x21 stale _x9 0x12'}
    promql_expr_test:
      - expr: *minutes
        eval_time: 15m
        exp_samples:
          - {labels: '{job="scomconnector-east"}', value: 1}
      - expr: *minutes
        eval_time: 24m
        exp_samples:
          - {labels: '{job="scomconnector-east"}', value: 10}
      - expr: *minutes
        eval_time: 27m
        exp_samples:
          - {labels: '{job="scomconnector-east"}', value: 10}
          - {labels: '{job="scomconnector-west"}', value: 1}
      - expr: *minutes
        eval_time: 36m
        exp_samples:
          - {labels: '{job="scomconnector-east"}', value: 10}
          - {labels: '{job="scomconnector-west"}', value: 10}
      - expr: *minutes
        eval_time: 44m
        exp_samples:
          - {labels: '{job="scomconnector-east"}', value: 10}
          - {labels: '{job="scomconnector-west"}', value: 10}
  - name: a job with a similar name scrapes the machines
    interval: 1m
    input_series:
      - {series: 'up{job="scomconnector-hosts", instance="a:9182"}', values: '1x20'}
    promql_expr_test:
      - expr: *minutes
        eval_time: 20m
        exp_samples: []
