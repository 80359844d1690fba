// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package chart

import (
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
)

// These tests generate a chart from the manifests in testdata, and render it with Helm into a
// namespace called "no", which YAML reads as false if the chart forgets to quote it. Rendered
// objects are identified as "Kind namespace/name".

// manager.args and manager.env add to what the manifests have: two flags, and the variables LIMIT
// and GOMEMLIMIT.
func TestArgumentsAndVariablesAreAdded(t *testing.T) {
	chart := newChart(t, operatorYAML(t))

	// New entries come last. Templates are not evaluated, and numbers become strings.
	release := chart.render(t, "manager: {env: [{name: A, value: '{{ .b }}'}, {name: B, value: 20000000}]}",
		"--set", "manager.args={--zap-log-level=debug}")
	release.wantFields(t, deployment, managerContainer, `
args: [--leader-elect, "--metrics-bind-address=:8443", --zap-log-level=debug]
env:
- {name: LIMIT, valueFrom: {resourceFieldRef: {resource: limits.memory}}}
- {name: GOMEMLIMIT, value: $(LIMIT)}
- {name: A, value: '{{ .b }}'}
- {name: B, value: '20000000'}`)

	// A replaced variable follows the one that it refers to. An empty list adds no argument.
	release = chart.render(t, "manager: {env: [{name: A, value: 1GiB}, {name: GOMEMLIMIT, value: $(A)}]}",
		"--set", "manager.args={}")
	release.wantFields(t, deployment, managerContainer, `
args: [--leader-elect, "--metrics-bind-address=:8443"]
env:
- {name: LIMIT, valueFrom: {resourceFieldRef: {resource: limits.memory}}}
- {name: A, value: 1GiB}
- {name: GOMEMLIMIT, value: $(A)}`)

	// envOverrides takes precedence over env.
	release = chart.render(t, "manager: {env: [{name: LIMIT, value: '1'}]}",
		"--set", "manager.envOverrides.LIMIT=2")
	release.wantFields(t, deployment, managerContainer,
		"env: [{name: LIMIT, value: '2'}, {name: GOMEMLIMIT, value: $(LIMIT)}]")
}

// Each value under manager reaches its place in the Deployment.
func TestManagerValues(t *testing.T) {
	// These fields are the same in the values and in the pod spec.
	const scheduling = `
  affinity: {nodeAffinity: {}}
  tolerations: [{operator: Exists}]
  topologySpreadConstraints: [{maxSkew: 1}]
  priorityClassName: high
  imagePullSecrets: [{name: pull}]
  terminationGracePeriodSeconds: 0`
	chart := newChart(t, operatorYAML(t))

	release := chart.render(t, `manager:`+scheduling+`
  replicas: 0
  strategy: {type: Recreate}
  image: {repository: mirror/backup, tag: '20260101', pullPolicy: Always}
  resources: {limits: {memory: 1Gi}}
  podSecurityContext: null
  securityContext: {runAsUser: 1000000}
  nodeSelector: {fast: true}
  extraVolumes: [{name: v}]
  extraVolumeMounts: [{name: v, mountPath: /v}]
  healthProbe: {port: 81}
  labels: {a: 1}
  annotations: {b: c}
  pod: {labels: {app: other, d: e}, annotations: {f: true}}`)

	release.wantFields(t, deployment, "metadata", "annotations: {b: c}")
	release.wantFields(t, deployment, "metadata.labels", "a: '1'")
	release.wantFields(t, deployment, "spec", "{replicas: 0, strategy: {type: Recreate}}")
	release.wantFields(t, deployment, "spec.template.metadata", "annotations: {f: 'true'}")
	// The label app cannot be overridden, because the selector uses it.
	release.wantFields(t, deployment, "spec.template.metadata.labels", "{app: backup, d: e}")
	release.wantFields(t, deployment, podSpec, scheduling)
	release.wantFields(t, deployment, podSpec, "{securityContext: null, nodeSelector: {fast: 'true'}, volumes: [{name: v}]}")
	release.wantFields(t, deployment, managerContainer, `
image: mirror/backup:20260101
imagePullPolicy: Always
resources: {limits: {memory: 1Gi}, requests: {cpu: 10m}}
securityContext: {runAsUser: 1000000}
volumeMounts: [{name: v, mountPath: /v}]
ports: [{name: https, containerPort: 8443}, {name: health, containerPort: 81}]
args: [--leader-elect, "--metrics-bind-address=:8443", "--health-probe-bind-address=:81"]`)
}

// Changing the repository keeps the image's tag and digest.
func TestImages(t *testing.T) {
	digest := "@sha256:" + strings.Repeat("a", 64)
	for _, tag := range []string{"", ":latest", ":1.10", digest, ":v1" + digest} {
		chart := newChart(t, operatorYAML(t, withImage("backup"+tag)))

		release := chart.render(t, "manager: {image: {repository: mirror}}")

		release.wantFields(t, deployment, managerContainer, "image: mirror"+tag)
	}
}

// YAML reads an unquoted tag as a number. The chart refuses that, because even a whole number may
// have lost digits.
func TestTagThatLooksLikeANumber(t *testing.T) {
	chart := newChart(t, operatorYAML(t))

	for tag, wantImage := range map[string]string{"'0123456'": "mirror:0123456", "'1.10'": "mirror:1.10"} {
		release := chart.render(t, "manager: {image: {repository: mirror, tag: "+tag+"}}")

		release.wantFields(t, deployment, managerContainer, "image: "+wantImage)
	}
	for _, tag := range []string{"1.10", "1.0", "0123456", "20260101"} {
		chart.render(t, noValues, "--set=manager.image.repository=mirror,manager.image.tag="+tag).
			wantFields(t, deployment, managerContainer, "image: mirror:"+tag)
	}

	for tag, number := range map[string]string{"1.10": "1.1", "1.0": "1", "0123456": "42798", "12345e1": "123450", "20260101.0": "20260101"} {
		_, err := chart.tryRender(t, "manager: {image: {tag: "+tag+"}}")
		wantErrorWith(t, err, "manager.image.tag is the number "+number+",", "Quote it")
	}
	expect.Contains(t, "values.yaml", chart.readFile(t, "values.yaml"), "Quote it in YAML")
}

// helm upgrade --reuse-values passes in the previous chart's values, which must not pin its tag.
func TestOldValuesDoNotKeepTheOldImage(t *testing.T) {
	v1Values := newChart(t, operatorYAML(t)).readFile(t, "values.yaml")
	v2Chart := newChart(t, operatorYAML(t, withImage("backup:v2")))

	release := v2Chart.render(t, v1Values, "--set", "manager.image.repository=backup")

	release.wantFields(t, deployment, managerContainer, "image: backup:v2")
}

// Values add, configure and remove the objects around the Deployment.
func TestOptionalObjects(t *testing.T) {
	const crd = "CustomResourceDefinition backups.acme.io"
	chart := newChart(t, operatorYAML(t))

	// Add a ServiceMonitor and a NetworkPolicy.
	release := chart.render(t, `
prometheus: {enabled: true, labels: {a: b}}
networkPolicy: {enabled: true}
serviceAccount: {annotations: {c: d}}`)
	release.wantFields(t, crd, "metadata", "annotations: {helm.sh/resource-policy: keep}")
	release.wantFields(t, monitor, "metadata.labels", "{app: backup, a: b}")
	release.wantFields(t, monitor, "spec", "selector: {matchLabels: {app: backup}}")
	release.wantFields(t, monitor, "spec.endpoints", "{port: https, scheme: https}")
	release.wantFields(t, "NetworkPolicy no/backup-controller-manager", "spec", "podSelector: {matchLabels: {app: backup}}")
	release.wantFields(t, "ServiceAccount no/backup-controller-manager", "metadata", "annotations: {c: d}")

	// Let Helm delete the CRD, serve metrics over HTTP, and use an existing ServiceAccount.
	release = chart.render(t, `
crd: {keep: false}
prometheus: {enabled: true}
metrics: {secure: false, port: 80}
serviceAccount: {enabled: false, name: mine}`)
	release.wantFields(t, crd, "metadata", "annotations: null")
	release.wantFields(t, monitor, "spec.endpoints", "{port: https, scheme: null, bearerTokenFile: null}")
	release.wantFields(t, deployment, managerContainer,
		`args: [--leader-elect, "--metrics-bind-address=:80", --metrics-secure=false]`)
	release.wantFields(t, deployment, podSpec, "serviceAccountName: mine")
	release.wantFields(t, "ClusterRoleBinding backup-manager-rolebinding", "subjects", "name: mine")
	release.wantNoObjects(t, "ServiceAccount ")

	// Remove objects.
	release = chart.render(t, "{crd: {enabled: false}, metrics: {enabled: false}, manager: {enabled: false}}")
	release.wantNoObjects(t, crd, "Service ", deployment)

	// A ServiceMonitor from the manifests can be removed too.
	const ownMonitor = `{apiVersion: monitoring.coreos.com/v1, kind: ServiceMonitor,
  metadata: {name: own, namespace: backup-system}}`
	release = newChart(t, operatorYAML(t), ownMonitor).render(t, "prometheus: {enabled: false}")
	release.wantNoObjects(t, "ServiceMonitor ")
}

// A value that the chart cannot obey is rejected, with the reason or an alternative.
func TestValuesThatCannotWork(t *testing.T) {
	chart := newChart(t, operatorYAML(t), webhooksYAML(t))
	// The defaults of kubebuilder's chart are accepted.
	chart.wantAccepted(t, `
fullnameOverride: backup
rbac: {namespaced: false}
certManager: {enabled: true}
webhook: {enabled: true}`)

	errorByValue := map[string]string{
		"fullnameOverride=other":                      "Remove the value fullnameOverride",
		"rbac.namespaced=true":                        "watchNamespaces={no}",
		"certManager.enabled=false":                   "CONFIG=config/cert-manager",
		"webhook.enabled=false":                       "Remove the value webhook.enabled",
		"serviceAccount.enabled=false":                "serviceAccount.name must name",
		"manager.env.A=b":                             "manager.envOverrides.NAME",
		"rbac.aggregateToEdit=true":                   "Remove the value rbac.aggregateToEdit",
		"global.imagePullSecrets=a":                   "global.imagePullSecrets must be a list",
		"enabled=false":                               "condition of a parent chart",
		"manager.healthProbe.port=8443":               "port 8443 is used twice",
		"manager.image.repository=a.test/a:v2":        "a.test/a:v2:v1 is not a valid image reference",
		"manager.image.tag=sha256:12":                 "manager.image.digest",
		"global.imageRegistry=https://a.test":         "must be a host",
		"global.imageRegistry.host=a.test":            "must be a host",
		"manager.args=--a":                            "manager.args must be a list",
		"prometheus.enabled=true,watchNamespaces={a}": "needs the metrics",
	}
	for value, want := range errorByValue {
		_, err := chart.tryRender(t, noValues, "--set", value)
		wantErrorWith(t, err, want)
	}
}

// Kubernetes expands $(NAME) only for an earlier variable, but envOverrides is a map without an order.
func TestVariablesFollowTheirReferences(t *testing.T) {
	t.Parallel()
	chart := newChart(t, operatorYAML(t))

	namesByValues := map[string]string{
		`envOverrides: {HOST: db, ADDRESS: "$(HOST):5432"}`:                          "LIMIT GOMEMLIMIT HOST ADDRESS",
		`envOverrides: {A: $(B), B: $(C), C: c}`:                                     "LIMIT GOMEMLIMIT C B A",
		`envOverrides: {LIMIT: $(SIZE), SIZE: 1}`:                                    "SIZE LIMIT GOMEMLIMIT",
		`envOverrides: {A: $$(B), B: b, C: $(C)}`:                                    "LIMIT GOMEMLIMIT A B C",
		`envOverrides: {A: $(B), B: $(A)}`:                                           "LIMIT GOMEMLIMIT B A",
		`env: [{name: A, value: $(B)}], envOverrides: {B: b}`:                        "LIMIT GOMEMLIMIT B A",
		`env: [{name: A, value: $(B)}, {name: B, value: b}], envOverrides: {C: "c"}`: "LIMIT GOMEMLIMIT A B C",
	}
	for values, want := range namesByValues {
		var names []string
		for _, variable := range find(chart.render(t, "manager: {"+values+"}").manager(), "env") {
			names = append(names, textAt(variable, "name"))
		}
		expect.Equal(t, "variables with "+values, strings.Join(names, " "), want)
	}
}

// A null label is no reason to refuse the manifests, nor to overlook the pods' other labels.
func TestNullLabel(t *testing.T) {
	t.Parallel()
	const budget = `
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: own, namespace: backup-system, labels: {tier: null}}
spec: {selector: {matchLabels: {app: backup}}, maxUnavailable: 1}`
	withNull := edit{from: "metadata: {labels: {app: backup}}", to: "metadata: {labels: {app: backup, tier: null}}"}
	chart := newChart(t, budget, operatorYAML(t, withNull))

	release := chart.render(t, "{manager: {replicas: 2}, prometheus: {enabled: true}}")

	release.wantFields(t, deployment, "spec.template.metadata.labels", "{app: backup, app.kubernetes.io/instance: any}")
	release.wantNoObjects(t, "PodDisruptionBudget no/backup")
}
