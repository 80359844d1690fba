# promtool test rules docs/alerts_test.yaml
rule_files: [alerts.yaml, alerts_waiting.yaml]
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
  - {series: 'wherry_looping_objects{job="sick",controller="a"}', values: 0+0x10 1+0x20}
  - {series: 'wherry_looping_objects{job="well",controller="a"}', values: 0+0x30}
  - {series: 'wherry_webhook_certificate_expiry_timestamp_seconds{job="sick"}', values: 86400+0x30}
  - {series: 'wherry_webhook_certificate_expiry_timestamp_seconds{job="well"}', values: 8640000+0x30}
  promql_expr_test:
  - expr: count by (job) (ALERTS{alertstate="firing"})
    eval_time: 25m
    exp_samples: [{labels: '{job="sick"}', value: 5}]

- name: a loop that began before the first scrape is reported until it ends, after three hours
  interval: 1m
  input_series:
  - {series: 'wherry_looping_objects{job="a",controller="a"}', values: 1+0x89 0 1+0x89 0+0x59} # it pauses once
  promql_expr_test:
  - {expr: &firing 'count by (alertname, job) (ALERTS{alertstate="firing"})', eval_time: 1m, exp_samples: &loop [{labels: '{alertname="OperatorReconcileLoop",job="a"}', value: 1}]}
  - {expr: *firing, eval_time: 90m, exp_samples: *loop}
  - {expr: *firing, eval_time: 180m, exp_samples: *loop}
  - {expr: *firing, eval_time: 190m, exp_samples: []}

- name: a loop that has ended is not reported for the rest of the hour
  interval: 1m
  input_series:
  - {series: 'wherry_looping_objects{job="a",controller="a"}', values: 0+0x9 1 1 0+0x28}
  promql_expr_test:
  - {expr: *firing, eval_time: 11m, exp_samples: *loop}
  - {expr: *firing, eval_time: 20m, exp_samples: []}

- name: the queue of a replica that waits for the lease does not count
  interval: 1m
  input_series:
  # The leader is idle.
  - {series: 'workqueue_depth{job="idle",pod="1",controller="a",name="a",priority="0"}', values: 0+0x40}
  - {series: 'controller_runtime_active_workers{job="idle",pod="1",controller="a"}', values: 0+0x40}
  - {series: 'workqueue_depth{job="idle",pod="2",controller="a",name="a",priority="0"}', values: 200+10x40}
  - {series: 'controller_runtime_active_workers{job="idle",pod="2",controller="a"}', values: 0+0x40}
  # The leader catches up, more slowly than the other queue grows.
  - {series: 'workqueue_depth{job="busy",pod="1",controller="a",name="a",priority="0"}', values: 900-5x40}
  - {series: 'controller_runtime_active_workers{job="busy",pod="1",controller="a"}', values: 1+0x40}
  - {series: 'workqueue_depth{job="busy",pod="2",controller="a",name="a",priority="0"}', values: 200+10x40}
  - {series: 'controller_runtime_active_workers{job="busy",pod="2",controller="a"}', values: 0+0x40}
  # A former leader has stood down, and waits again.
  - {series: 'workqueue_depth{job="former",pod="1",controller="a",name="a",priority="0"}', values: 0+0x4 200+10x35}
  - {series: 'controller_runtime_active_workers{job="former",pod="1",controller="a"}', values: 1+0x4 0+0x35}
  # The leader falls behind. One scrape comes between two reconciles.
  - {series: 'workqueue_depth{job="slow",pod="1",controller="a",name="a",priority="0"}', values: 200+5x40}
  - {series: 'controller_runtime_active_workers{job="slow",pod="1",controller="a"}', values: 1+0x19 0 1+0x19}
  - {series: 'workqueue_depth{job="slow",pod="2",controller="a",name="a",priority="0"}', values: 200+10x40}
  - {series: 'controller_runtime_active_workers{job="slow",pod="2",controller="a"}', values: 0+0x40}
  promql_expr_test:
  - {expr: *firing, eval_time: 21m, exp_samples: &slow [{labels: '{alertname="OperatorQueueGrows",job="slow"}', value: 1}]}
  - {expr: *firing, eval_time: 40m, exp_samples: *slow}

- name: an operator is down if none of its replicas can be scraped
  interval: 1m
  input_series:
  - {series: 'controller_runtime_max_concurrent_reconciles{job="down",pod="1",controller="a"}', values: 1+0x9 stale}
  - {series: 'controller_runtime_max_concurrent_reconciles{job="down",pod="2",controller="a"}', values: 0+0x9 stale}
  - {series: 'controller_runtime_max_concurrent_reconciles{job="one left",pod="1",controller="a"}', values: 1+0x9 stale}
  - {series: 'controller_runtime_max_concurrent_reconciles{job="one left",pod="2",controller="a"}', values: 0+0x180}
  - {series: 'controller_runtime_max_concurrent_reconciles{job="replaced",pod="1",controller="a"}', values: 1+0x9 stale}
  - {series: 'controller_runtime_max_concurrent_reconciles{job="replaced",pod="2",controller="renamed"}', values: _x13 1+0x167}
  - {series: 'up{job="kubelet"}', values: 1+0x9 0+0x170}
  promql_expr_test:
  - {expr: *firing, eval_time: 12m, exp_samples: []}
  - {expr: *firing, eval_time: 16m, exp_samples: &down [{labels: '{alertname="OperatorIsDown",job="down"}', value: 1}]}
  - {expr: *firing, eval_time: 180m, exp_samples: *down}

- name: a single lost event is reported until the operator restarts, and a panic that loses none is not
  interval: 1m
  input_series:
  # A series starts with the first panic, so it never shows an increase.
  - {series: 'wherry_contained_faults_total{job="lost",controller="a",fault="handler_panic"}', values: _x10 1+0x170 stale}
  - {series: 'wherry_contained_faults_total{job="passed",controller="a",fault="predicate_panic"}', values: 1+1x190}
  - {series: 'wherry_contained_faults_total{job="delayed",controller="a",fault="rate_limiter"}', values: 1+1x190}
  promql_expr_test:
  - {expr: *firing, eval_time: 5m, exp_samples: []}
  - {expr: *firing, eval_time: 11m, exp_samples: &lost [{labels: '{alertname="OperatorLostEvents",job="lost"}', value: 1}]}
  - {expr: *firing, eval_time: 180m, exp_samples: *lost}
  - {expr: *firing, eval_time: 185m, exp_samples: []}

- name: a wait is reported if it outlasts a rollout, and until it ends
  interval: 1m
  input_series:
  - {series: 'wherry_unfinished_objects{job="rollout",controller="a",state="waiting"}', values: 1+0x20 0+0x39}
  - {series: 'wherry_unfinished_objects{job="crash",controller="a",state="waiting"}', values: 1+0x14 0 1+0x29 0+0x14} # ready once
  promql_expr_test:
  - {expr: *firing, eval_time: 20m, exp_samples: []}
  - {expr: *firing, eval_time: 35m, exp_samples: [{labels: '{alertname="OperatorObjectsWaiting",job="crash"}', value: 1}]}
  - {expr: *firing, eval_time: 50m, exp_samples: []}
