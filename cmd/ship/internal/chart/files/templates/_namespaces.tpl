{{- /* Prints the names in watchNamespaces, each once, with commas between them. */}}
{{- define "PROJECT.watched" }}
  {{- include "PROJECT.namespaces" (list "watchNamespaces" .Values.watchNamespaces "To watch all namespaces") }}
{{- end }}

{{- /* (path, value, what an empty list is for): checks a list of namespaces, and prints each name once, with commas between them. */}}
{{- define "PROJECT.namespaces" }}
  {{- $path := index . 0 }}
  {{- $given := index . 1 }}
  {{- if kindIs "invalid" $given }}{{ $given = list }}{{ end }}
  {{- if not (kindIs "slice" $given) }}
    {{- fail (printf "%s must be a list, as in --set '%s={team-a,team-b}'." $path $path) }}
  {{- end }}
  {{- $names := list }}
  {{- range $given }}
    {{- if kindIs "bool" . }}
      {{- fail (printf "%s: Helm parsed a name as the boolean %v. Put names such as \"no\" in quotes, or use --set-string." $path .) }}
    {{- end }}
    {{- $name := include "PROJECT.text" . }}
    {{- if not (regexMatch "^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$" $name) }}
      {{- fail (printf "%s: %q is not a valid namespace name. %s, use --set %s=null." $path $name (last $) $path) }}
    {{- end }}
    {{- $names = append $names $name }}
  {{- end }}
  {{- uniq $names | join "," }}
{{- end }}

{{- /* Restricts the operator's rights and its admission webhooks to the watched namespaces. */}}
{{- define "PROJECT.restrict" }}
  {{- $chart := . }}
  {{- with .facts.whyNotNamespaced }}{{ fail (print "watchNamespaces cannot be used: " .) }}{{ end }}
  {{- include "PROJECT.drop" (list . "ClusterRole") }}
  {{- include "PROJECT.drop" (list . "ClusterRoleBinding") }}
  {{- range $path, $_ := .Files.Glob "namespaced/*" }}
    {{- range $chart.watched }}{{ include "PROJECT.load" (list $chart $path .) }}{{ end }}
  {{- end }}
  {{- include "PROJECT.selectNamespaces" (list . "In" .watched) }}
{{- end }}

{{- /* Exempts the namespaces in webhook.exemptNamespaces from the admission webhooks. */}}
{{- define "PROJECT.exempt" }}
  {{- with include "PROJECT.namespaces" (list "webhook.exemptNamespaces" (.Values.webhook).exemptNamespaces "To exempt none") }}
    {{- include "PROJECT.selectNamespaces" (list $ "NotIn" (splitList "," .)) }}
  {{- end }}
{{- end }}

{{- /* (chart, operator, names): adds an expression to the namespaceSelector of each admission webhook. */}}
{{- define "PROJECT.selectNamespaces" }}
  {{- $expression := dict "key" "kubernetes.io/metadata.name" "operator" (index . 1) "values" (index . 2) }}
  {{- range (index . 0).objects }}
    {{- if hasSuffix "WebhookConfiguration" .kind }}
      {{- range .webhooks }}
        {{- $selector := .namespaceSelector | default dict }}
        {{- $_ := set $selector "matchExpressions" (append ($selector.matchExpressions | default list) $expression) }}
        {{- $_ = set . "namespaceSelector" $selector }}
      {{- end }}
    {{- end }}
  {{- end }}
{{- end }}
