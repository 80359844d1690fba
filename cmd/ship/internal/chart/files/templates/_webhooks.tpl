{{- /* Applies the timeout, the failure policy and the selectors in the values to each admission webhook. */}}
{{- define "PROJECT.admission" }}
  {{- $values := .Values.webhook | default dict }}
  {{- $webhooks := list }}
  {{- range .objects }}
    {{- if hasSuffix "WebhookConfiguration" .kind }}{{ $webhooks = concat $webhooks (.webhooks | default list) }}{{ end }}
  {{- end }}
  {{- range list "timeoutSeconds" "failurePolicy" "namespaceSelector" "objectSelector" }}
    {{- if and (get $values .) (not $webhooks) }}
      {{- fail (printf "Remove the value webhook.%s: this chart has no admission webhooks." .) }}
    {{- end }}
  {{- end }}

  {{- range $webhook := $webhooks }}
    {{- with $values.timeoutSeconds }}{{ $_ := set $webhook "timeoutSeconds" (int .) }}{{ end }}
    {{- with $values.failurePolicy }}{{ $_ := set $webhook "failurePolicy" . }}{{ end }}
    {{- range $field := list "namespaceSelector" "objectSelector" }}
      {{- with get $values $field }}{{ include "PROJECT.narrow" (list $webhook $field .) }}{{ end }}
    {{- end }}
  {{- end }}
{{- end }}

{{- /*
(webhook, field, selector): adds the requirements of a selector to one of the webhook's selectors.
Labels become expressions, because merging matchLabels would replace a requirement that has the same key.
*/}}
{{- define "PROJECT.narrow" }}
  {{- $webhook := index . 0 }}
  {{- $field := index . 1 }}
  {{- $given := index . 2 }}
  {{- $requirements := list }}
  {{- range $key, $value := $given.matchLabels }}
    {{- if not (kindIs "invalid" $value) }}
      {{- $requirements = append $requirements (dict "key" $key "operator" "In" "values" (list $value)) }}
    {{- end }}
  {{- end }}

  {{- range concat $requirements ($given.matchExpressions | default list) }}
    {{- $expression := pick . "key" "operator" }}
    {{- range .values }}
      {{- $_ := set $expression "values" (append ($expression.values | default list) (include "PROJECT.text" .)) }}
    {{- end }}
    {{- $selector := get $webhook $field | default dict }}
    {{- $_ := set $selector "matchExpressions" (append ($selector.matchExpressions | default list) $expression) }}
    {{- $_ = set $webhook $field $selector }}
  {{- end }}
{{- end }}
