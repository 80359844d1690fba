{{- /*
Applies the values that are flags of the operator. The user's flags come last, because the last of two equal flags counts.
Flags are always appended to args: the command may be a wrapper or a script, whose words must stay in place.
*/}}
{{- define "PROJECT.arguments" }}
  {{- $container := .container }}
  {{- include "PROJECT.setPort" (list $container "health" "--health-probe-bind-address=:" (.Values.manager.healthProbe).port) }}
  {{- include "PROJECT.setPort" (list $container "https" "--metrics-bind-address=:" (.Values.metrics).port) }}
  {{- include "PROJECT.setPort" (list $container "webhook-server" "--webhook-port=" (.Values.webhook).port) }}
  {{- if eq (toString (.Values.metrics).secure) "false" }}
    {{- include "PROJECT.setFlag" (list $container "--metrics-secure=false") }}
  {{- end }}
  {{- if or .watched (eq (toString (.Values.metrics).enabled) "false") }}
    {{- include "PROJECT.setFlag" (list $container "--metrics-bind-address=0") }}
  {{- end }}
  {{- if .watched }}
    {{- include "PROJECT.setFlag" (list $container (print "--watch-namespaces=" (join "," .watched))) }}
  {{- end }}

  {{- $more := .Values.manager.args | default list }}
  {{- if not (kindIs "slice" $more) }}
    {{- fail "manager.args must be a list, as in --set 'manager.args={--zap-log-level=debug}'." }}
  {{- end }}
  {{- range without $more "" }}{{/* Helm reads {} as a list with an empty string */}}
    {{- $_ := set $container "args" (append ($container.args | default list) (include "PROJECT.text" .)) }}
  {{- end }}
  {{- include "PROJECT.readFlags" . }}
{{- end }}

{{- /*
Sets $chart.flags to the last value of each flag in the operator's command and args.
It reads past "--" and positional arguments, because the flags may follow a wrapper or a subcommand.
Of the flags that the chart reads, only metrics-secure is boolean, and never takes the next argument as its value.
*/}}
{{- define "PROJECT.readFlags" }}
  {{- $flags := dict }}
  {{- $needsValue := "" }}
  {{- range concat (.container.command | default list) (.container.args | default list) | toStrings }}
    {{- if regexMatch `^--?[^-=]` . }}
      {{- $flag := regexReplaceAll `^--?` . "" | splitn "=" 2 }}
      {{- $_ := set $flags $flag._0 (contains "=" . | ternary $flag._1 "true") }}
      {{- $needsValue = or (contains "=" .) (eq $flag._0 "metrics-secure") | ternary "" $flag._0 }}
    {{- else if $needsValue }}
      {{- $_ := set $flags $needsValue . }}
      {{- $needsValue = "" }}
    {{- end }}
  {{- end }}
  {{- $_ := set . "flags" $flags }}
{{- end }}

{{- /* (container, "--name=value"): appends a flag, and removes args that begin with "--name=". It overrides other forms. */}}
{{- define "PROJECT.setFlag" }}
  {{- $name := print (last . | splitList "=" | first) "=" }}
  {{- $args := list }}
  {{- range (first .).args }}
    {{- if not (hasPrefix $name .) }}{{ $args = append $args . }}{{ end }}
  {{- end }}
  {{- $_ := set (first .) "args" (append $args (last .)) }}
{{- end }}

{{- /* (container, name, flag, number): moves a port. Services and probes find it by its name. */}}
{{- define "PROJECT.setPort" }}
  {{- $container := index . 0 }}
  {{- $name := index . 1 }}
  {{- $flag := index . 2 }}
  {{- $number := index . 3 | int }}
  {{- range $container.ports }}
    {{- if and $number (eq (toString .name) $name) (ne (int .containerPort) $number) }}
      {{- $_ := set . "containerPort" $number }}
      {{- include "PROJECT.setFlag" (list $container (printf "%s%d" $flag $number)) }}
    {{- end }}
  {{- end }}
{{- end }}

{{- /* Prints "true" if the operator serves its metrics over HTTP. The list has each spelling of false that Go accepts. */}}
{{- define "PROJECT.insecureMetrics" }}
  {{- if has (get .flags "metrics-secure") (list "0" "f" "F" "false" "False" "FALSE") }}true{{ end }}
{{- end }}
