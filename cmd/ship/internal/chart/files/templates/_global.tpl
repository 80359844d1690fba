{{- /* Applies the global values to the pods of all workloads. */}}
{{- define "PROJECT.global" }}
  {{- $registry := include "PROJECT.text" (.Values.global).imageRegistry | trimSuffix "/" }}
  {{- if regexMatch `://|^[{[]"` $registry }}
    {{- fail "global.imageRegistry must be a host with an optional path, such as mirror.example.com/cache." }}
  {{- end }}
  {{- $secrets := (.Values.global).imagePullSecrets | default list }}
  {{- if not (kindIs "slice" $secrets) }}
    {{- fail "global.imagePullSecrets must be a list, as in --set 'global.imagePullSecrets={registry}'." }}
  {{- end }}

  {{- range .workloads }}
    {{- include "PROJECT.addPullSecrets" (list .pod $secrets) }}
    {{- range concat (.pod.initContainers | default list) (.pod.containers | default list) }}
      {{- if $registry }}{{/* The first part of a name is a registry if it has a dot or a port, or is localhost. */}}
        {{- $_ := set . "image" (print $registry "/" (regexReplaceAll `^([^/]*[.:][^/]*|localhost)/` .image "")) }}
      {{- end }}
    {{- end }}
  {{- end }}
{{- end }}

{{- /* Adds Helm's standard labels and commonLabels to all objects and to the operator's pods. Existing labels and selectors stay. */}}
{{- define "PROJECT.labels" }}
  {{- $labels := dict
    "app.kubernetes.io/name" .facts.project
    "app.kubernetes.io/instance" .Release.Name
    "app.kubernetes.io/version" (include "PROJECT.tag" . | splitList "@" | first)
    "app.kubernetes.io/managed-by" .Release.Service
    "helm.sh/chart" (print .Chart.Name "-" .Chart.Version) }}
  {{- range $name, $value := $labels }}
    {{- $_ := set $labels $name (regexReplaceAll `[^-._A-Za-z0-9]` $value "_" | trunc 63 | trimAll "-._") }}
  {{- end }}
  {{- include "PROJECT.addTexts" (list (dict "labels" $labels) "labels" .Values.commonLabels) }}
  {{- range append (values .objects) .deployment.spec.template }}
    {{- $own := .metadata.labels | default dict }}
    {{- range $name, $value := $labels }}
      {{- if and $value (not (hasKey $own $name)) }}{{ $_ := set $own $name $value }}{{ end }}
    {{- end }}
    {{- $_ := set .metadata "labels" $own }}
  {{- end }}
{{- end }}
