{{- /* Applies the values below manager to the operator's Deployment, and sets $chart.container. */}}
{{- define "PROJECT.deployment" }}
  {{- $chart := . }}
  {{- $values := .Values.manager }}
  {{- $spec := .deployment.spec }}
  {{- $pod := $spec.template.spec }}
  {{- range $pod.containers }}
    {{- if eq .name "manager" }}{{ $_ := set $chart "container" . }}{{ end }}
  {{- end }}

  {{- range list "replicas" "strategy" }}
    {{- include "PROJECT.setField" (list $spec . (index $values .)) }}
  {{- end }}
  {{- range list "terminationGracePeriodSeconds" "affinity" "tolerations" "topologySpreadConstraints" "priorityClassName" }}
    {{- include "PROJECT.setField" (list $pod . (index $values .)) }}
  {{- end }}
  {{- include "PROJECT.setField" (list $pod "imagePullSecrets" list) }}
  {{- include "PROJECT.addPullSecrets" (list $pod $values.imagePullSecrets) }}
  {{- if $pod.nodeSelector }}{{ $_ := unset $pod "nodeSelector" }}{{ end }}
  {{- include "PROJECT.addTexts" (list $pod "nodeSelector" $values.nodeSelector) }}
  {{- include "PROJECT.setField" (list $pod "securityContext" $values.podSecurityContext) }}
  {{- include "PROJECT.setField" (list .container "securityContext" $values.securityContext) }}
  {{- include "PROJECT.setField" (list .container "resources" $values.resources) }}
  {{- include "PROJECT.addItems" (list $pod "volumes" "name" $values.extraVolumes) }}
  {{- include "PROJECT.addItems" (list .container "volumeMounts" "mountPath" $values.extraVolumeMounts) }}

  {{- include "PROJECT.addMetadata" (list .deployment $values) }}
  {{- include "PROJECT.addMetadata" (list $spec.template $values.pod) }}
  {{- include "PROJECT.addTexts" (list $spec.template.metadata "labels" $spec.selector.matchLabels) }}{{/* the selector must still match */}}

  {{- include "PROJECT.hostNetwork" . }}
  {{- include "PROJECT.image" . }}
  {{- include "PROJECT.variables" . }}
  {{- include "PROJECT.arguments" . }}
  {{- include "PROJECT.refuseSharedPorts" . }}
{{- end }}

{{- /* (pod, secrets): adds pull secrets, each given as NAME or as {name: NAME}. */}}
{{- define "PROJECT.addPullSecrets" }}
  {{- $secrets := list }}
  {{- range last . | default list | compact }}
    {{- $secrets = append $secrets (kindIs "map" . | ternary . (dict "name" (include "PROJECT.text" .))) }}
  {{- end }}
  {{- include "PROJECT.addItems" (list (first .) "imagePullSecrets" "name" $secrets) }}
{{- end }}

{{- /* The operator would not start with two of its servers on one port. */}}
{{- define "PROJECT.refuseSharedPorts" }}
  {{- /* If manager.args turns the metrics back on, it also chooses their port. */}}
  {{- $off := or (eq (get .flags "metrics-bind-address") "0") (has "--metrics-bind-address=0" (.container.args | default list)) }}
  {{- $servers := list "health" "webhook-server" ($off | ternary "" "https") }}
  {{- $taken := list }}
  {{- range .container.ports }}
    {{- if has .name $servers }}
      {{- if has (int .containerPort) $taken }}
        {{- fail (printf "The port %d is used twice. Set metrics.port, webhook.port and manager.healthProbe.port to different ports." (int .containerPort)) }}
      {{- end }}
      {{- $taken = append $taken (int .containerPort) }}
    {{- end }}
  {{- end }}
{{- end }}

{{- define "PROJECT.hostNetwork" }}
  {{- $values := .Values.manager }}
  {{- $pod := .deployment.spec.template.spec }}
  {{- $turnedOn := and (eq (toString $values.hostNetwork) "true") (not $pod.hostNetwork) }}
  {{- if $turnedOn }}
    {{- $_ := set $pod "hostNetwork" true }}
    {{- $_ = set $pod "dnsPolicy" "ClusterFirstWithHostNet" }}
  {{- else if eq (toString $values.hostNetwork) "false" }}
    {{- include "PROJECT.setField" (list $pod "hostNetwork" false) }}
  {{- end }}
  {{- with $values.dnsPolicy }}{{ $_ := set $pod "dnsPolicy" . }}{{ end }}
{{- end }}

{{- /*
Prints the tag of the operator's image. It may end in a digest.
A number from a values file is a float64, and may have lost digits. One from --set has not, but Helm turns it into a float64
when it reuses the release's values. So a number is accepted if it is the installed tag.
*/}}
{{- define "PROJECT.tag" }}
  {{- $tag := include "PROJECT.text" .Values.manager.image.tag }}
  {{- if kindIs "float64" .Values.manager.image.tag }}
    {{- $installed := lookup "apps/v1" "Deployment" .Release.Namespace .facts.deployment }}
    {{- $isInstalled := false }}
    {{- range ((($installed.spec).template).spec).containers }}
      {{- if and (eq .name "manager") (splitList "@" .image | first | hasSuffix (print ":" $tag)) }}{{ $isInstalled = true }}{{ end }}
    {{- end }}
    {{- if or (not $isInstalled) (contains "." $tag) }}
      {{- fail (printf "manager.image.tag is the number %s, which may not be the tag that you wrote: YAML reads 1.0 as 1, and 0123 as 83. Quote it, as in tag: \"1.0\"." $tag) }}
    {{- end }}
  {{- end }}
  {{- $tag | default .Chart.AppVersion }}
{{- end }}

{{- /*
Applies manager.image to each container in the operator's pod that has the operator's image. A pull policy of its own stays.
Other workloads keep their image: that of a Job is immutable, and none of them gets manager.imagePullSecrets.
*/}}
{{- define "PROJECT.image" }}
  {{- $image := required "manager.image.repository is required." .Values.manager.image.repository }}
  {{- $tag := include "PROJECT.tag" . }}
  {{- if and $tag (not (contains "@" $image)) }}
    {{- $image = print $image (hasPrefix "@" $tag | ternary "" ":") $tag }}
  {{- end }}
  {{- if regexMatch `://|^[^@]*:[^/@]*:[^/@]*(@|$)` $image }}
    {{- fail (printf "%s is not a valid image reference. Set manager.image.repository without https:// or a tag, and put a digest in manager.image.digest." $image) }}
  {{- end }}
  {{- with .Values.manager.image.digest }}
    {{- $image = print (splitList "@" $image | first) "@" . }}
  {{- end }}

  {{- $oldImage := toString .container.image }}
  {{- $oldPolicy := toString .container.imagePullPolicy }}
  {{- $pod := .deployment.spec.template.spec }}
  {{- range concat ($pod.initContainers | default list) $pod.containers }}
    {{- if eq (toString .image) $oldImage }}
      {{- $_ := set . "image" $image }}
      {{- if eq (toString .imagePullPolicy) $oldPolicy }}
        {{- include "PROJECT.setField" (list . "imagePullPolicy" $.Values.manager.image.pullPolicy) }}
      {{- end }}
    {{- end }}
  {{- end }}
{{- end }}

{{- define "PROJECT.variables" }}
  {{- $more := list }}
  {{- if not (kindIs "slice" (.Values.manager.env | default list)) }}
    {{- fail "manager.env must be a list. To set one variable, use --set manager.envOverrides.NAME=value." }}
  {{- end }}
  {{- range .Values.manager.env }}
    {{- $variable := deepCopy . }}
    {{- if hasKey . "value" }}{{ $_ := set $variable "value" (include "PROJECT.text" .value) }}{{ end }}
    {{- $more = append $more $variable }}
  {{- end }}
  {{- $overridden := list }}
  {{- range $name, $value := .Values.manager.envOverrides }}
    {{- if not (kindIs "invalid" $value) }}
      {{- $overridden = append $overridden $name }}
      {{- $more = append $more (dict "name" $name "value" (include "PROJECT.text" $value)) }}
    {{- end }}
  {{- end }}
  {{- include "PROJECT.addItems" (list .container "env" "name" $more) }}

  {{- /* envOverrides is a map, so a user cannot put its variables in order. */}}
  {{- if $overridden }}
    {{- $order := dict "variables" .container.env "overridden" $overridden "seen" list "sorted" list }}
    {{- range $i, $_ := .container.env }}{{ include "PROJECT.placeVariable" (list $order $i) }}{{ end }}
    {{- $_ := set .container "env" $order.sorted }}
  {{- end }}
{{- end }}

{{- /*
(order, index): appends a variable to order.sorted, after those that it refers to with $(NAME).
A reference to a later variable counts only if one of the two is overridden. Otherwise, someone has chosen that order.
*/}}
{{- define "PROJECT.placeVariable" }}
  {{- $order := first . }}
  {{- $index := last . }}
  {{- if not (has $index $order.seen) }}
    {{- $_ := set $order "seen" (append $order.seen $index) }}
    {{- $variable := index $order.variables $index }}
    {{- $unescaped := include "PROJECT.text" $variable.value | replace "$$" " " }}
    {{- range $i, $other := $order.variables }}
      {{- $counts := or (lt $i $index) (has $variable.name $order.overridden) (has $other.name $order.overridden) }}
      {{- if and $counts (contains (printf "$(%v)" $other.name) $unescaped) }}
        {{- include "PROJECT.placeVariable" (list $order $i) }}
      {{- end }}
    {{- end }}
    {{- $_ = set $order "sorted" (append $order.sorted $variable) }}
  {{- end }}
{{- end }}

{{- /* (map, key, value): sets a field. An empty value removes it, but 0 is a value. */}}
{{- define "PROJECT.setField" }}
  {{- $parent := index . 0 }}
  {{- $key := index . 1 }}
  {{- $value := index . 2 }}
  {{- if or $value (eq (toString $value) "0") }}
    {{- $_ := set $parent $key $value }}
  {{- else if get $parent $key }}
    {{- $_ := unset $parent $key }}
  {{- end }}
{{- end }}

{{- /*
(map, key, id, items): appends items to a list. Each replaces the item whose field id is equal.
A variable can refer only to earlier ones, with $(NAME). So an item that others refer to keeps its place.
*/}}
{{- define "PROJECT.addItems" }}
  {{- $parent := index . 0 }}
  {{- $key := index . 1 }}
  {{- $id := index . 2 }}
  {{- range $new := index . 3 }}
    {{- $old := get $parent $key | default list }}
    {{- $referredTo := contains (printf "$(%v)" (get $new $id)) (toJson $old) }}
    {{- $items := list }}
    {{- range $old }}
      {{- if ne (get . $id) (get $new $id) }}
        {{- $items = append $items . }}
      {{- else if $referredTo }}
        {{- $items = append $items $new }}
      {{- end }}
    {{- end }}
    {{- if not (has $new $items) }}{{ $items = append $items $new }}{{ end }}
    {{- $_ := set $parent $key $items }}
  {{- end }}
{{- end }}
