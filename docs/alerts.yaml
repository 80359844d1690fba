# Alert rules for Prometheus. They cover every job with these metrics; add a job selector to narrow them.
groups:
- name: wherry
  rules:
  - alert: OperatorObjectsStalled
    expr: sum by (job, namespace, controller) (wherry_unfinished_objects{state=~"stalled|failing"}) > 0
    for: 15m
    annotations: {summary: "Objects of {{ $labels.controller }} are stalled or keep failing. See their conditions and the log."}
  - alert: OperatorHasNoLeader
    expr: max by (job, namespace, name) (leader_election_master_status) == 0
    for: 5m
    annotations: {summary: "No replica holds the lease {{ $labels.name }}."}
  - alert: OperatorQueueGrows
    expr: sum by (job, namespace, controller) (workqueue_depth) > 100 and sum by (job, namespace, controller) (delta(workqueue_depth[10m])) > 0
    for: 15m
    annotations: {summary: "{{ $labels.controller }} is too slow for its events."}
  - alert: OperatorReconcileLoop
    expr: sum by (job, namespace, controller) (increase(wherry_reconcile_loops_total[1h])) > 0
    annotations: {summary: "{{ $labels.controller }} reconciles an object in a loop. The log names it."}
  - alert: OperatorCertificateExpires
    expr: min by (job, namespace) (wherry_webhook_certificate_expiry_timestamp_seconds) - time() < 7 * 86400
    for: 15m
    annotations: {summary: "The webhook certificate expires within a week."}
