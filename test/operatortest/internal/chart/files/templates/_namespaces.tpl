{{- /* Prints the names in watchNamespaces, each once, with commas between them. */}}
{{- define "PROJECT.watched" }}
  {{- $given := .Values.watchNamespaces }}
  {{- if kindIs "invalid" $given }}{{ $given = list }}{{ end }}
  {{- if not (kindIs "slice" $given) }}
    {{- fail "watchNamespaces must be a list, as in --set 'watchNamespaces={team-a,team-b}'." }}
  {{- end }}
  {{- $names := list }}
  {{- range $given }}
    {{- if kindIs "bool" . }}
      {{- fail (printf "watchNamespaces: Helm has read a name as the Boolean %v. Put names such as \"no\" in quotes, or use --set-string." .) }}
    {{- end }}
    {{- $name := include "PROJECT.text" . }}
    {{- if not (regexMatch "^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$" $name) }}
      {{- fail (printf "watchNamespaces: %q is not the name of a namespace. For all namespaces, use --set watchNamespaces=null." $name) }}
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

  {{- $watched := dict "key" "kubernetes.io/metadata.name" "operator" "In" "values" .watched }}
  {{- range .objects }}
    {{- if hasSuffix "WebhookConfiguration" .kind }}
      {{- range .webhooks }}
        {{- $selector := .namespaceSelector | default dict }}
        {{- $_ := set $selector "matchExpressions" (append ($selector.matchExpressions | default list) $watched) }}
        {{- $_ = set . "namespaceSelector" $selector }}
      {{- end }}
    {{- end }}
  {{- end }}
{{- end }}
