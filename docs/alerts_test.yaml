# promtool test rules docs/alerts_test.yaml
rule_files: [alerts.yaml]
tests:
- interval: 1m
  input_series:
  - {series: 'wherry_unfinished_objects{job="sick",controller="a",state="stalled"}', values: 1+0x30}
  - {series: 'wherry_unfinished_objects{job="well",controller="a",state="waiting"}', values: 1+0x30}
  - {series: 'leader_election_master_status{job="sick",name="a"}', values: 0+0x30}
  - {series: 'leader_election_master_status{job="well",name="a",pod="1"}', values: 0+0x30}
  - {series: 'leader_election_master_status{job="well",name="a",pod="2"}', values: 1+0x30}
  - {series: 'workqueue_depth{job="sick",controller="a"}', values: 200+10x30}
  - {series: 'workqueue_depth{job="well",controller="a"}', values: 900-10x30}
  - {series: 'wherry_reconcile_loops_total{job="sick",controller="a"}', values: 0+0x10 1+0x20}
  - {series: 'wherry_reconcile_loops_total{job="well",controller="a"}', values: 0+0x30}
  - {series: 'wherry_webhook_certificate_expiry_timestamp_seconds{job="sick"}', values: 86400+0x30}
  - {series: 'wherry_webhook_certificate_expiry_timestamp_seconds{job="well"}', values: 8640000+0x30}
  promql_expr_test:
  - expr: count by (job) (ALERTS{alertstate="firing"})
    eval_time: 25m
    exp_samples: [{labels: '{job="sick"}', value: 5}]
