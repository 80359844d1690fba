{{- /* Keeps one of several replicas running when a node fails or is drained. The installer may have seen to that already. */}}
{{- define "PROJECT.replicas" }}
  {{- $spec := .deployment.spec }}
  {{- $pod := $spec.template.spec }}
  {{- $several := gt (int $spec.replicas) 1 }}
  {{- if and $several (not $pod.topologySpreadConstraints) (not ($pod.affinity).podAntiAffinity) }}
    {{- $_ := set $pod "topologySpreadConstraints" (include "PROJECT.defaultSpread" . | fromYaml | list) }}
  {{- end }}

  {{- if or (eq (toString (.Values.podDisruptionBudget).enabled) "false") (eq (toString .Values.manager.enabled) "false") }}
    {{- $_ := unset .objects (printf "policy/v1 PodDisruptionBudget %s/%s" .Release.Namespace .facts.disruptionBudget) }}
  {{- else if and $several (not .facts.disruptionBudget) }}{{/* a pod with two budgets cannot be evicted */}}
    {{- $budget := include "PROJECT.defaultDisruptionBudget" . | fromYaml }}
    {{- $_ := set .objects (include "PROJECT.key" $budget) $budget }}
  {{- end }}
{{- end }}

{{- /* Prints a constraint. The pods of the previous rollout do not count. */}}
{{- define "PROJECT.defaultSpread" }}
topologyKey: kubernetes.io/hostname
maxSkew: 1
whenUnsatisfiable: ScheduleAnyway
labelSelector: {{ toJson .deployment.spec.selector }}
matchLabelKeys: [pod-template-hash]
{{- end }}

{{- /* Prints a PodDisruptionBudget. */}}
{{- define "PROJECT.defaultDisruptionBudget" }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ quote .facts.deployment }}
  namespace: {{ quote .Release.Namespace }}
spec:
  selector: {{ toJson .deployment.spec.selector }}
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
{{- end }}
