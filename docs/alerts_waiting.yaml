# An optional rule, to load beside alerts.yaml. It also fires for objects that wait on purpose,
# such as suspended ones. To leave their controller out, add controller!="NAME" beside the state.
groups:
- name: wherry-waiting
  rules:
  # The two minutes bridge a change of the leader, and a crashing pod that is ready for a moment.
  - alert: OperatorObjectsWaiting
    expr: sum by (job, namespace, controller) (max_over_time(wherry_unfinished_objects{state="waiting"}[2m])) > 0
    for: 30m # longer than a rollout
    annotations: {summary: "Objects of {{ $labels.controller }} do not get ready. See their conditions."}
