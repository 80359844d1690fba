{{- /* Charts from kubebuilder have these values. Here they cannot work, and a user who relies on one must learn that. */}}
{{- define "PROJECT.refuseFixedValues" }}
  {{- range $name := list "nameOverride" "fullnameOverride" }}
    {{- if ne (index $.Values $name | default $.facts.project | toString) $.facts.project }}
      {{- fail (printf "Remove the value %s: the operator finds its objects by their names." $name) }}
    {{- end }}
  {{- end }}
  {{- if eq (toString .Values.enabled) "false" }}
    {{- fail "The value enabled works only as the condition of a parent chart. To omit the Deployment, set manager.enabled=false." }}
  {{- end }}
  {{- if eq (toString (.Values.rbac).namespaced) "true" }}
    {{- fail (printf "Replace the value rbac.namespaced with --set 'watchNamespaces={%s}'." .Release.Namespace) }}
  {{- end }}
  {{- if eq (toString (.Values.certManager).enabled) (toString (not .facts.certManager)) }}
    {{- fail "Remove the value certManager.enabled: a chart uses cert-manager only if it was generated with make chart CONFIG=config/cert-manager." }}
  {{- end }}
  {{- if and .facts.webhooks (eq (toString (.Values.webhook).enabled) "false") }}
    {{- fail "Remove the value webhook.enabled: this chart always installs the operator's webhooks." }}
  {{- end }}
{{- end }}

{{- define "PROJECT.crds" }}
  {{- if eq (toString (.Values.crd).enabled) "false" }}
    {{- include "PROJECT.drop" (list . "CustomResourceDefinition") }}
  {{- end }}
  {{- range .objects }}
    {{- if eq .kind "CustomResourceDefinition" }}{{ include "PROJECT.refuseLostVersions" . }}{{ end }}
    {{- if and (eq .kind "CustomResourceDefinition") (ne (toString ($.Values.crd).keep) "false") }}
      {{- include "PROJECT.addTexts" (list .metadata "annotations" (dict "helm.sh/resource-policy" "keep")) }}
    {{- end }}
  {{- end }}
{{- end }}

{{- /* (CRD): the API server would refuse it too, but Helm would go on to an operator that cannot read the old objects. */}}
{{- define "PROJECT.refuseLostVersions" }}
  {{- $name := .metadata.name }}
  {{- $versions := list }}
  {{- range .spec.versions }}{{ $versions = append $versions .name }}{{ end }}
  {{- range ((lookup .apiVersion .kind "" $name).status).storedVersions }}
    {{- if not (has . $versions) }}
      {{- fail (print "The cluster may have " $name " stored in API version " . ", which is not in this chart. "
        "First install a release that has this version but stores another, and run: wherry migrate-storage " $name) }}
    {{- end }}
  {{- end }}
{{- end }}

{{- define "PROJECT.serviceAccount" }}
  {{- $values := .Values.serviceAccount | default dict }}
  {{- $key := printf "v1 ServiceAccount %s/%s" .Release.Namespace .facts.serviceAccount }}
  {{- $name := include "PROJECT.text" $values.name }}
  {{- if eq (toString $values.enabled) "false" }}
    {{- if and (hasKey .objects $key) (not $name) }}
      {{- fail "With serviceAccount.enabled=false, serviceAccount.name must name an existing account." }}
    {{- end }}
    {{- $_ := unset .objects $key }}
  {{- end }}
  {{- with get .objects $key }}
    {{- include "PROJECT.addMetadata" (list . $values) }}
    {{- $_ := set .metadata "name" ($name | default .metadata.name) }}
  {{- end }}
  {{- if $name }}
    {{- $_ := set .deployment.spec.template.spec "serviceAccountName" $name }}
    {{- include "PROJECT.renameAccountInWorkloads" (list . $name) }}
    {{- range .objects }}
      {{- range hasSuffix "RoleBinding" .kind | ternary .subjects list }}
        {{- if eq (printf "v1 %v %v/%v" .kind .namespace .name) $key }}{{ $_ := set . "name" $name }}{{ end }}
      {{- end }}
    {{- end }}
  {{- end }}
{{- end }}

{{- /*
(chart, name): gives the new name of the operator's account to the other workloads that use it.
The account of a Job or Pod is immutable, so a change would fail helm upgrade. Only a hook is created anew each time.
*/}}
{{- define "PROJECT.renameAccountInWorkloads" }}
  {{- $chart := first . }}
  {{- $name := last . }}
  {{- range $chart.workloads }}
    {{- $account := .pod.serviceAccountName | default .pod.serviceAccount }}
    {{- $namespace := .object.metadata.namespace | default $chart.Release.Namespace }}
    {{- $sharesAccount := and $account (eq (toString $account) $chart.facts.serviceAccount) (eq $namespace $chart.Release.Namespace) }}
    {{- $isHook := hasKey (.object.metadata.annotations | default dict) "helm.sh/hook" }}
    {{- $isImmutable := and (has .object.kind (list "Job" "Pod")) (not $isHook) }}
    {{- if and $sharesAccount (not $isImmutable) }}
      {{- $_ := set .pod "serviceAccountName" (include "PROJECT.accountBeforeUpgrade" (list $chart .object) | default $name) }}
    {{- end }}
  {{- end }}
{{- end }}

{{- /*
(chart, object): prints the account of the installed operator, if the object is a hook that runs before this upgrade.
Helm has not yet created or bound a renamed account at that time, unless the account is a hook too.
*/}}
{{- define "PROJECT.accountBeforeUpgrade" }}
  {{- $chart := first . }}
  {{- $namespace := $chart.Release.Namespace }}
  {{- $events := get ((last .).metadata.annotations | default dict) "helm.sh/hook" | toString }}
  {{- $account := get $chart.objects (printf "v1 ServiceAccount %s/%s" $namespace $chart.facts.serviceAccount) | default dict }}
  {{- $isAccountHook := hasKey (($account.metadata).annotations | default dict) "helm.sh/hook" }}
  {{- if and $chart.Release.IsUpgrade (contains "pre-upgrade" $events) (not $isAccountHook) }}
    {{- $installed := lookup "apps/v1" "Deployment" $namespace $chart.facts.deployment }}
    {{- ((($installed.spec).template).spec).serviceAccountName | default "" }}
  {{- end }}
{{- end }}

{{- /* The editor roles of a project have the label for aggregation, with the value "false". */}}
{{- define "PROJECT.editors" }}
  {{- if eq (toString (.Values.rbac).aggregateToEdit) "true" }}
    {{- $label := "rbac.authorization.k8s.io/aggregate-to-edit" }}
    {{- $found := false }}
    {{- range .objects }}
      {{- if and (eq .kind "ClusterRole") (hasKey (.metadata.labels | default dict) $label) }}
        {{- $_ := set .metadata.labels $label "true" }}
        {{- $found = true }}
      {{- end }}
    {{- end }}
    {{- if not $found }}
      {{- fail (printf "Remove the value rbac.aggregateToEdit: it needs a ClusterRole with the label %s, and this release has none. With watchNamespaces, bind the editor Roles instead." $label) }}
    {{- end }}
  {{- end }}
{{- end }}

{{- /* (chart, kind, values, template): keeps the installer's objects of a kind if values.enabled. If it has none, the template prints one. */}}
{{- define "PROJECT.optional" }}
  {{- $chart := index . 0 }}
  {{- $kind := index . 1 }}
  {{- $values := index . 2 | default dict }}
  {{- if eq (toString $values.enabled) "false" }}
    {{- include "PROJECT.drop" (list $chart $kind) }}
  {{- else if $values.enabled }}
    {{- $found := list }}
    {{- range $chart.objects }}
      {{- if eq .kind $kind }}{{ $found = append $found . }}{{ end }}
    {{- end }}
    {{- if not $found }}{{ $found = include (index . 3) $chart | fromYaml | list }}{{ end }}
    {{- range $found }}
      {{- include "PROJECT.addMetadata" (list . $values) }}
      {{- $_ := set $chart.objects (include "PROJECT.key" .) . }}
    {{- end }}
  {{- end }}
{{- end }}

{{- define "PROJECT.monitoring" }}
  {{- $key := printf "v1 Service %s/%s" .Release.Namespace .facts.metricsService }}
  {{- with get .objects $key }}{{/* A Service with further ports stays, because a webhook may need it. */}}
    {{- if and (eq (toString ($.Values.metrics).enabled) "false") (eq (len .spec.ports) 1) }}
      {{- $_ := unset $.objects $key }}
    {{- end }}
  {{- end }}
  {{- include "PROJECT.optional" (list . "ServiceMonitor" .Values.prometheus "PROJECT.defaultServiceMonitor") }}
  {{- include "PROJECT.tokenSecret" . }}
{{- end }}

{{- /* Makes the ServiceMonitors read their token from the Secret prometheus.tokenSecret, instead of from a file. */}}
{{- define "PROJECT.tokenSecret" }}
  {{- $name := include "PROJECT.text" (.Values.prometheus).tokenSecret }}
  {{- $hasMonitor := false }}
  {{- $replaced := false }}
  {{- range .objects }}
    {{- if and $name (eq .kind "ServiceMonitor") }}
      {{- $hasMonitor = true }}
      {{- range (.spec).endpoints }}
        {{- if .bearerTokenFile }}
          {{- $_ := unset . "bearerTokenFile" }}
          {{- $_ = set . "authorization" (dict "type" "Bearer" "credentials" (dict "name" $name "key" "token")) }}
          {{- $replaced = true }}
        {{- end }}
      {{- end }}
    {{- end }}
  {{- end }}
  {{- if and $hasMonitor (not $replaced) (not (include "PROJECT.insecureMetrics" .)) }}
    {{- fail "Remove the value prometheus.tokenSecret: it replaces bearerTokenFile, which this chart's ServiceMonitor does not use." }}
  {{- end }}
{{- end }}

{{- /* Prints a ServiceMonitor. The operator signs the certificate of its metrics itself, so nobody can verify it. */}}
{{- define "PROJECT.defaultServiceMonitor" }}
  {{- $service := get .objects (printf "v1 Service %s/%s" .Release.Namespace .facts.metricsService) }}
  {{- if or (and .facts.metricsService (not $service)) (eq (get .flags "metrics-bind-address") "0") }}
    {{- fail (print "prometheus.enabled needs the metrics, which are disabled. Leave metrics.enabled true. "
      "If the manifests disable them, add --metrics-bind-address=:8443 to manager.args. With watchNamespaces, pass "
      "--set 'manager.args={--metrics-bind-address=:8443,--metrics-secure=false}', which lets everyone read them.") }}
  {{- else if not $service }}
    {{- fail "prometheus.enabled needs a Service that selects the operator's pods at their metrics port, but this chart was made from manifests without one." }}
  {{- end }}
  {{- $port := index $service.spec.ports (int .facts.metricsPortIndex) }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ .facts.deployment }}-metrics-monitor
  namespace: {{ quote .Release.Namespace }}
  labels: {{ toJson $service.metadata.labels }}
spec:
  selector: {matchLabels: {{ toJson $service.metadata.labels }}}
  endpoints:
  {{- if $port.name }}
  - port: {{ quote $port.name }}
  {{- else }}
  - targetPort: {{ $port.targetPort | default $port.port | toJson }}
  {{- end }}
  {{- if not (include "PROJECT.insecureMetrics" .) }}
    scheme: https
    tlsConfig: {insecureSkipVerify: true}
    bearerTokenFile: /var/run/secrets/kubernetes.io/serviceaccount/token
  {{- end }}
{{- end }}

{{- define "PROJECT.networkPolicy" }}
  {{- include "PROJECT.optional" (list . "NetworkPolicy" .Values.networkPolicy "PROJECT.defaultNetworkPolicy") }}
{{- end }}

{{- /* Prints a NetworkPolicy. It cannot tell the API server from other callers of the webhooks. */}}
{{- define "PROJECT.defaultNetworkPolicy" }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ .facts.deployment }}
  namespace: {{ quote .Release.Namespace }}
spec:
  podSelector: {{ toJson .deployment.spec.selector }}
  ingress:
  - ports: [{port: webhook-server}]
  - ports: [{port: https}]
    from: [{namespaceSelector: {matchLabels: {metrics: enabled}}}]
{{- end }}
