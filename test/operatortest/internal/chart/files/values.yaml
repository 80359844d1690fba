# The namespaces that the operator works in, such as [team-a, team-b].
{{- with .WhyNotNamespaced}}
# This chart cannot take a list: {{.}}
{{- else}}
# They must exist. If the list is empty, the operator works in all namespaces.
# With a list, the operator gets a Role in each of them and no ClusterRole, and its metrics are off.
{{- end}}
watchNamespaces: []

manager:
  # false leaves out the operator's Deployment.
  enabled: true
{{field 2 "replicas" .Spec.replicas "null"}}
  image:
{{field 4 "repository" .Repository ""}}
    # If the tag is empty, the chart's appVersion is used.
{{field 4 "tag" .Tag ""}}
{{field 4 "pullPolicy" .Container.imagePullPolicy `""`}}
{{field 2 "imagePullSecrets" .Pod.imagePullSecrets "[]"}}

  # More flags, such as [--zap-log-level=debug]. They follow the flags that the operator needs.
  args: []
  # More variables, as in a container. Each replaces the operator's variable of the same name.
  env: []
  # The same as a map, for --set manager.envOverrides.NAME=value. It wins over env.
  envOverrides: {}
  # More volumes of the pod, and their mounts.
  extraVolumes: []
  extraVolumeMounts: []

{{field 2 "resources" .Container.resources "{}"}}
{{field 2 "securityContext" .Container.securityContext "{}"}}
{{field 2 "podSecurityContext" .Pod.securityContext "{}"}}
{{field 2 "terminationGracePeriodSeconds" .Pod.terminationGracePeriodSeconds "null"}}
{{field 2 "strategy" .Spec.strategy "{}"}}
{{- with .Ports.health}}
  healthProbe:
    port: {{.}}
{{- end}}

{{field 2 "nodeSelector" .Pod.nodeSelector "{}"}}
{{field 2 "affinity" .Pod.affinity "{}"}}
{{field 2 "tolerations" .Pod.tolerations "[]"}}
{{field 2 "topologySpreadConstraints" .Pod.topologySpreadConstraints "[]"}}
{{field 2 "priorityClassName" .Pod.priorityClassName `""`}}

  # More labels and annotations for the Deployment, and for its pods.
  labels: {}
  annotations: {}
  pod:
    labels: {}
    annotations: {}

serviceAccount:
  # With false, the operator runs as the existing account that name gives. The chart binds the roles to it.
  enabled: true
  name: ""
  labels: {}
  annotations: {}

crd:
  # false leaves out the CRDs.
  enabled: true
  # With false, helm uninstall deletes the CRDs and all their objects.
  keep: true

metrics:
  enabled: true
  # false serves the metrics over HTTP, without checking who reads them.
  secure: true
{{- with .Ports.https}}
  port: {{.}}
{{- end}}
{{- with index .Ports "webhook-server"}}

webhook:
  port: {{.}}
{{- end}}

# A ServiceMonitor for the metrics. It needs the Prometheus operator, and Prometheus needs the right to get the URL /metrics.
prometheus:
  enabled: {{.ServiceMonitor}}
  labels: {}
  annotations: {}

{{if .NetworkPolicy -}}
# false leaves out the NetworkPolicies.
{{- else -}}
# A NetworkPolicy for the operator's pods. It opens the webhooks to all, and the metrics to namespaces with the label metrics=enabled.
{{- end}}
networkPolicy:
  enabled: {{.NetworkPolicy}}
