// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package chart

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const limit = "{name: LIMIT, valueFrom: {resourceFieldRef: {resource: limits.memory}}}"

func TestArgumentsAndVariablesAreAdded(t *testing.T) {
	p := newProject(t, manifests(t, "operator"))
	r := p.render(t, "manager: {env: [{name: A, value: '{{ .b }}'}, {name: B, value: 20000000}]}", "--set", "manager.args={--zap-log-level=debug}")
	r.want(t, deployment, containers, `args: [--leader-elect, "--metrics-bind-address=:8443", --zap-log-level=debug]`)
	r.want(t, deployment, containers, "env: ["+limit+", {name: GOMEMLIMIT, value: $(LIMIT)}, {name: A, value: '{{ .b }}'}, {name: B, value: '20000000'}]")

	r = p.render(t, "manager: {env: [{name: A, value: 1GiB}, {name: GOMEMLIMIT, value: $(A)}]}", "--set", "manager.args={}")
	r.want(t, deployment, containers, "env: ["+limit+", {name: A, value: 1GiB}, {name: GOMEMLIMIT, value: $(A)}]")
	r.want(t, deployment, containers, `args: [--leader-elect, "--metrics-bind-address=:8443"]`)

	r = p.render(t, "manager: {env: [{name: LIMIT, value: '1'}]}", "--set", "manager.envOverrides.LIMIT=2")
	r.want(t, deployment, containers, "env: [{name: LIMIT, value: '2'}, {name: GOMEMLIMIT, value: $(LIMIT)}]")
}

func TestManagerValues(t *testing.T) {
	const scheduling = `
  affinity: {nodeAffinity: {}}
  tolerations: [{operator: Exists}]
  topologySpreadConstraints: [{maxSkew: 1}]
  priorityClassName: high
  imagePullSecrets: [{name: pull}]
  terminationGracePeriodSeconds: 0`
	r := newProject(t, manifests(t, "operator")).render(t, `manager:`+scheduling+`
  replicas: 0
  strategy: {type: Recreate}
  image: {repository: mirror/backup, tag: 20260101, pullPolicy: Always}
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
	r.want(t, deployment, "metadata", "annotations: {b: c}")
	r.want(t, deployment, "metadata.labels", "a: '1'")
	r.want(t, deployment, "spec", "{replicas: 0, strategy: {type: Recreate}}")
	r.want(t, deployment, "spec.template.metadata", "annotations: {f: 'true'}")
	r.want(t, deployment, "spec.template.metadata.labels", "{app: backup, d: e}")
	r.want(t, deployment, pod, scheduling)
	r.want(t, deployment, pod, "{securityContext: null, nodeSelector: {fast: 'true'}, volumes: [{name: v}]}")
	r.want(t, deployment, containers, `
image: mirror/backup:20260101
imagePullPolicy: Always
resources: {limits: {memory: 1Gi}, requests: {cpu: 10m}}
securityContext: {runAsUser: 1000000}
volumeMounts: [{name: v, mountPath: /v}]
ports: [{name: https, containerPort: 8443}, {name: health, containerPort: 81}]
args: [--leader-elect, "--metrics-bind-address=:8443", "--health-probe-bind-address=:81"]`)
}

func TestImages(t *testing.T) {
	digest := "@sha256:" + strings.Repeat("a", 64)
	for _, tag := range []string{"", ":latest", ":1.10", digest, ":v1" + digest} {
		p := newProject(t, manifests(t, "operator", "backup:v1", "backup"+tag))
		p.render(t, "manager: {image: {repository: mirror}}").want(t, deployment, containers, "image: mirror"+tag)
	}
}

// helm upgrade --reuse-values gives a chart the values of the one before.
func TestOldValuesDoNotKeepTheOldImage(t *testing.T) {
	old, err := os.ReadFile(filepath.Join(newProject(t, manifests(t, "operator")).chart(), "values.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	p := newProject(t, manifests(t, "operator", "backup:v1", "backup:v2"))
	p.render(t, string(old), "--set", "manager.image.repository=backup").want(t, deployment, containers, "image: backup:v2")
}

func TestOptionalObjects(t *testing.T) {
	const crd, monitor = "CustomResourceDefinition backups.acme.io", "ServiceMonitor no/backup-controller-manager-metrics-monitor"
	p := newProject(t, manifests(t, "operator"))
	r := p.render(t, "{prometheus: {enabled: true, labels: {a: b}}, networkPolicy: {enabled: true}, serviceAccount: {annotations: {c: d}}}")
	r.want(t, crd, "metadata", "annotations: {helm.sh/resource-policy: keep}")
	r.want(t, monitor, "metadata.labels", "{app: backup, a: b}")
	r.want(t, monitor, "spec", "selector: {matchLabels: {app: backup}}")
	r.want(t, monitor, "spec.endpoints", "{port: https, scheme: https}")
	r.want(t, "NetworkPolicy no/backup-controller-manager", "spec", "podSelector: {matchLabels: {app: backup}}")
	r.want(t, "ServiceAccount no/backup-controller-manager", "metadata", "annotations: {c: d}")

	r = p.render(t, "{crd: {keep: false}, prometheus: {enabled: true}, metrics: {secure: false, port: 80}, serviceAccount: {enabled: false, name: mine}}")
	r.want(t, crd, "metadata", "annotations: null")
	r.want(t, monitor, "spec.endpoints", "{port: https, scheme: null, bearerTokenFile: null}")
	r.want(t, deployment, containers, `args: [--leader-elect, "--metrics-bind-address=:80", --metrics-secure=false]`)
	r.want(t, deployment, pod, "serviceAccountName: mine")
	r.want(t, "ClusterRoleBinding backup-manager-rolebinding", "subjects", "name: mine")
	r.wantNone(t, "ServiceAccount ")

	p.render(t, "{crd: {enabled: false}, metrics: {enabled: false}, manager: {enabled: false}}").wantNone(t, crd, "Service ", deployment)

	p = newProject(t, manifests(t, "operator"), "{apiVersion: monitoring.coreos.com/v1, kind: ServiceMonitor, metadata: {name: own, namespace: backup-system}}")
	p.render(t, "prometheus: {enabled: false}").wantNone(t, "ServiceMonitor ")
}

func TestValuesThatCannotWork(t *testing.T) {
	p := newProject(t, manifests(t, "operator"), manifests(t, "webhooks"))
	// The defaults of kubebuilder's chart are accepted.
	p.render(t, "{fullnameOverride: backup, rbac: {namespaced: false}, certManager: {enabled: true}, webhook: {enabled: true}}")
	for value, want := range map[string]string{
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
	} {
		_, err := p.try(t, "", "--set", value)
		wantError(t, err, want)
	}
}
