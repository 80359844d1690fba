{{- /*
Rejects a value that contradicts the manifests.

If fixedByManifests does not list the value, it goes into $chart.ignored instead, and the notes warn about it. Either it is
harmless, or helm upgrade --reuse-values has replaced this chart's defaults with older ones, which the user may never have set.
*/}}
{{- define "PROJECT.rejectContradictions" }}
  {{- /* These have their way after all, because of other values. */}}
  {{- $satisfied := dict
    "rbac.aggregateToEdit" .watched
    "crd.keep" (eq (toString (.Values.crd).enabled) "false")
    "metrics.enabled" (and (hasKey .flags "metrics-bind-address") (ne (get .flags "metrics-bind-address") "0"))
    "metrics.secure" (or (not (include "PROJECT.insecureMetrics" .)) (eq (get .flags "metrics-bind-address") "0")) }}

  {{- range .facts.fixed }}
    {{- $keys := splitList "." .path }}
    {{- $value := get (get $.Values (first $keys) | default dict) (last $keys) }}
    {{- if and (eq (toString $value) (toString .rejected)) (not (get $satisfied .path)) }}
      {{- if has .path ($.Values.fixedByManifests | default list) }}
        {{- fail (print .path " cannot be " .rejected ": " .reason " To keep the default, remove the value or set it to null. "
          "If you never set it, upgrade with --reset-then-reuse-values instead of --reuse-values.") }}
      {{- end }}
      {{- $_ := set $ "ignored" (append $.ignored .) }}
    {{- end }}
  {{- end }}
{{- end }}
