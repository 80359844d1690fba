{{- /*
Loads the objects of the installer, changes them as the values say, and prints them.

The named templates change their arguments and print nothing, unless they say so. $chart has what they share.
Any value may be missing, because helm upgrade --reuse-values hides the defaults of a newer chart.
*/}}
{{- $chart := dict "Values" .Values "Release" .Release "Chart" .Chart "Files" .Files }}
{{- include "PROJECT.prepare" (list $chart "objects/*") }}
{{- include "PROJECT.replicas" $chart }}
{{- if $chart.watched }}{{ include "PROJECT.restrict" $chart }}{{ end }}
{{- include "PROJECT.exempt" $chart }}
{{- include "PROJECT.admission" $chart }}
{{- include "PROJECT.findWorkloads" $chart }}
{{- include "PROJECT.serviceAccount" $chart }}
{{- include "PROJECT.editors" $chart }}
{{- include "PROJECT.monitoring" $chart }}
{{- include "PROJECT.networkPolicy" $chart }}
{{- include "PROJECT.crds" $chart }}
{{- include "PROJECT.global" $chart }}
{{- include "PROJECT.labels" $chart }}
{{- if eq (toString .Values.manager.enabled) "false" }}
  {{- $_ := unset $chart.objects (include "PROJECT.key" $chart.deployment) }}
{{- end }}

{{- range $chart.objects }}
---
{{ include "PROJECT.print" (list $chart .) }}
{{- end }}
