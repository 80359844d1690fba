{{- /*
Applies the values that are flags of the operator. The user's flags come last, because the last of two equal flags counts.
$chart.flags gets the values that the operator ends up with, by the names of the flags.
*/}}
{{- define "PROJECT.arguments" }}
  {{- /* Flags after "--" or a positional argument would be ignored, so set those words aside. They may begin in the command. */}}
  {{- $command := .container.command | default list }}
  {{- $words := concat $command (.container.args | default list) }}
  {{- $end := int .facts.flagsEnd }}
  {{- $split := min $end (len $command) | int }}
  {{- $original := slice $words $split $end | default list }}
  {{- $line := dict "args" $original "rest" list "ports" .container.ports "flags" (deepCopy .facts.flags) }}

  {{- include "PROJECT.setPort" (list $line "health" "--health-probe-bind-address=:" (.Values.manager.healthProbe).port) }}
  {{- include "PROJECT.setPort" (list $line "https" "--metrics-bind-address=:" (.Values.metrics).port) }}
  {{- include "PROJECT.setPort" (list $line "webhook-server" "--webhook-port=" (.Values.webhook).port) }}
  {{- if eq (toString (.Values.metrics).secure) "false" }}
    {{- include "PROJECT.setFlag" (list $line "--metrics-secure=false") }}
  {{- end }}
  {{- if or .watched (eq (toString (.Values.metrics).enabled) "false") }}
    {{- include "PROJECT.setFlag" (list $line "--metrics-bind-address=0") }}
  {{- end }}
  {{- if .watched }}
    {{- include "PROJECT.setFlag" (list $line (print "--watch-namespaces=" (join "," .watched))) }}
  {{- end }}
  {{- include "PROJECT.readFlags" (list $line .Values.manager.args .facts.booleanFlags) }}

  {{- if or $line.rest (ne (toJson $line.args) (toJson $original)) }}
    {{- if $command }}{{ $_ := set .container "command" (slice $command 0 $split) }}{{ end }}
    {{- $_ := set .container "args" (concat $line.args (slice $words $end | default list) $line.rest) }}
  {{- end }}
  {{- $_ := set . "flags" $line.flags }}
{{- end }}

{{- /*
(line, manager.args, names of boolean flags): parses the user's arguments like Go's package flag.
It appends the flags to line.args, records their values in line.flags, and appends what follows them to line.rest.
Any other flag without "=" is assumed to take the next argument, unless that begins with a dash.
*/}}
{{- define "PROJECT.readFlags" }}
  {{- $line := index . 0 }}
  {{- $given := index . 1 | default list }}
  {{- $booleans := index . 2 }}
  {{- if not (kindIs "slice" $given) }}
    {{- fail "manager.args must be a list, as in --set 'manager.args={--zap-log-level=debug}'." }}
  {{- end }}

  {{- $needsValue := "" }}
  {{- range without $given "" }}{{/* Helm reads {} as a list with an empty string */}}
    {{- $word := include "PROJECT.text" . }}
    {{- $list := "args" }}
    {{- if and $needsValue (not (regexMatch `^-.` $word)) }}
      {{- $_ := set $line.flags $needsValue $word }}
      {{- $needsValue = "" }}
    {{- else if or $line.rest (not (regexMatch `^--?[^-=]` $word)) }}
      {{- $list = "rest" }}
      {{- $needsValue = "" }}
    {{- else }}
      {{- $flag := regexReplaceAll `^--?` $word "" | splitn "=" 2 }}
      {{- $_ := set $line.flags $flag._0 (contains "=" $word | ternary $flag._1 "true") }}
      {{- $needsValue = or (contains "=" $word) (has $flag._0 $booleans) | ternary "" $flag._0 }}
    {{- end }}
    {{- $_ := set $line $list (append (get $line $list) $word) }}
  {{- end }}
{{- end }}

{{- /* (line, "--name=value"): appends a flag, and removes others that begin with "--name=". It overrides those in other forms. */}}
{{- define "PROJECT.setFlag" }}
  {{- $line := first . }}
  {{- $flag := last . | trimPrefix "--" | splitn "=" 2 }}
  {{- $args := list }}
  {{- range $line.args }}
    {{- if not (hasPrefix (printf "--%s=" $flag._0) .) }}{{ $args = append $args . }}{{ end }}
  {{- end }}
  {{- $_ := set $line "args" (append $args (last .)) }}
  {{- $_ = set $line.flags $flag._0 $flag._1 }}
{{- end }}

{{- /* (line, name, flag, number): moves a port. Services and probes find it by its name. */}}
{{- define "PROJECT.setPort" }}
  {{- $line := index . 0 }}
  {{- $name := index . 1 }}
  {{- $flag := index . 2 }}
  {{- $number := index . 3 | int }}
  {{- range $line.ports }}
    {{- if and $number (eq (toString .name) $name) (ne (int .containerPort) $number) }}
      {{- $_ := set . "containerPort" $number }}
      {{- include "PROJECT.setFlag" (list $line (printf "%s%d" $flag $number)) }}
    {{- end }}
  {{- end }}
{{- end }}

{{- /* Prints "true" if the operator serves its metrics over HTTP. The list has each spelling of false that Go accepts. */}}
{{- define "PROJECT.insecureMetrics" }}
  {{- if has (get .flags "metrics-secure") (list "0" "f" "F" "false" "False" "FALSE") }}true{{ end }}
{{- end }}
