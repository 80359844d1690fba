{{- /* (chart, pattern): checks the values, loads the matching files, and applies the values to the operator's Deployment. */}}
{{- define "PROJECT.prepare" }}
  {{- $chart := first . }}
  {{- $_ := set $chart "objects" dict }}
  {{- $_ = set $chart "ignored" list }}
  {{- $_ = set $chart "facts" ($chart.Files.Get "facts.json" | fromJson) }}
  {{- include "PROJECT.refuseFixedValues" $chart }}
  {{- $_ = set $chart "watched" (include "PROJECT.watched" $chart | splitList "," | compact) }}

  {{- range $path, $_ := $chart.Files.Glob (last .) }}
    {{- include "PROJECT.load" (list $chart $path "") }}
  {{- end }}
  {{- $key := printf "apps/v1 Deployment %s/%s" $chart.Release.Namespace $chart.facts.deployment }}
  {{- $_ = set $chart "deployment" (get $chart.objects $key) }}
  {{- include "PROJECT.deployment" $chart }}
  {{- include "PROJECT.rejectContradictions" $chart }}
{{- end }}

{{- /* Sets $chart.workloads. Each item has an object that runs pods, and the spec of those pods. */}}
{{- define "PROJECT.findWorkloads" }}
  {{- $workloads := list }}
  {{- range .objects }}
    {{- $pod := dict }}
    {{- if eq .kind "Pod" }}
      {{- $pod = .spec }}
    {{- else if eq .kind "CronJob" }}
      {{- $pod = (((.spec.jobTemplate).spec).template).spec }}
    {{- else if has .kind (list "Deployment" "StatefulSet" "DaemonSet" "ReplicaSet" "Job") }}
      {{- $pod = (.spec.template).spec }}
    {{- end }}
    {{- if $pod }}{{ $workloads = append $workloads (dict "object" . "pod" $pod) }}{{ end }}
  {{- end }}
  {{- $_ := set . "workloads" $workloads }}
{{- end }}

{{- /* Prints the key of an object in $chart.objects. */}}
{{- define "PROJECT.key" }}
  {{- printf "%s %s %s/%s" .apiVersion .kind (.metadata.namespace | default "") .metadata.name }}
{{- end }}

{{- /*
(chart, path, namespace): adds the object of a file. If it has no namespace, it gets the given one.
The namespace of the release is filled into JSON, where a name such as 123 stays a string.
*/}}
{{- define "PROJECT.load" }}
  {{- $chart := index . 0 }}
  {{- $json := $chart.Files.Get (index . 1) | fromYaml | toJson }}
  {{- $object := replace $chart.facts.placeholders.namespace $chart.Release.Namespace $json | fromJson }}
  {{- with index . 2 }}
    {{- $_ := set $object.metadata "namespace" ($object.metadata.namespace | default .) }}
  {{- end }}
  {{- $_ := set $chart.objects (include "PROJECT.key" $object) $object }}
{{- end }}

{{- /* (chart, kind): leaves out the objects of a kind. */}}
{{- define "PROJECT.drop" }}
  {{- $objects := (index . 0).objects }}
  {{- $kind := index . 1 }}
  {{- range $key, $object := $objects }}
    {{- if eq $object.kind $kind }}{{ $_ := unset $objects $key }}{{ end }}
  {{- end }}
{{- end }}

{{- /*
(chart, object): prints an object.
Helm trims what a template prints, and deletes the words for a missing value. If that would change the YAML, this prints JSON.
*/}}
{{- define "PROJECT.print" }}
  {{- $object := index . 1 }}
  {{- $text := toYaml $object | replace "<no value>" "" | trim }}
  {{- $faithful := and (deepEqual (fromYaml $text) (toJson $object | fromJson)) (deepEqual (fromYaml $text) (fromYaml (print $text "\n"))) }}
  {{- if not $faithful }}{{ $text = toPrettyJson $object }}{{ end }}
  {{- regexReplaceAll (printf `"?%s(-?\d+)"?` (index . 0).facts.placeholders.number) $text "${1}" }}
{{- end }}

{{- /* Prints a value as text. Helm reads 123 and true as a number and a Boolean, where Kubernetes wants a string. */}}
{{- define "PROJECT.text" }}
  {{- if kindIs "string" . }}{{ . }}{{ else if not (kindIs "invalid" .) }}{{ toJson . }}{{ end }}
{{- end }}

{{- /* (map, key, entries): adds entries to a map of strings, such as labels. */}}
{{- define "PROJECT.addTexts" }}
  {{- $parent := index . 0 }}
  {{- $key := index . 1 }}
  {{- range $name, $value := index . 2 }}
    {{- if not (kindIs "invalid" $value) }}
      {{- $_ := set $parent $key (set (get $parent $key | default dict) $name (include "PROJECT.text" $value)) }}
    {{- end }}
  {{- end }}
{{- end }}

{{- /* (object, values): adds values.labels and values.annotations. */}}
{{- define "PROJECT.addMetadata" }}
  {{- include "PROJECT.addTexts" (list (first .).metadata "labels" (last .).labels) }}
  {{- include "PROJECT.addTexts" (list (first .).metadata "annotations" (last .).annotations) }}
{{- end }}
