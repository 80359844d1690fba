// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package chart

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
)

// These tests generate a chart from the manifests in testdata, and render it with Helm into a
// namespace called "no", which YAML reads as false if the chart forgets to quote it. Rendered
// objects are identified as "Kind namespace/name".

// The chart's schema rejects a mistaken value, and the error names the field.
func TestUnknownValuesAreRefused(t *testing.T) {
	t.Parallel()
	chart := newChart(t, operatorYAML(t))
	fieldByValue := map[string]string{
		// Fields that are misspelt, misplaced, or known only from other charts.
		"serviceAccount.create=false": "create",
		"rbac.create=false":           "create",
		"image.tag=v2":                "image",
		"resources.limits.memory=1Gi": "resources",
		"imagePullSecrets[0].name=a":  "imagePullSecrets",
		"manager.image.pullSecrets=a": "pullSecrets",
		"watchNamespace={a}":          "watchNamespace",
		"manager.watchNamespaces={a}": "watchNamespaces",
		// Known fields with invalid values.
		"crd.keep=no":                     "keep",
		"manager.image.digest=abc":        "digest",
		"manager.imagePullSecrets=a":      "imagePullSecrets",
		"manager.replicas=-1":             "replicas",
		"manager.image.pullPolicy=always": "pullPolicy",
		"metrics.port=0":                  "port",
		"webhook.port=https":              "port",
	}
	for value, wantField := range fieldByValue {
		_, err := chart.tryRender(t, noValues, "--set", value)
		wantErrorWith(t, err, "schema", wantField)
	}
}

// helm upgrade --reuse-values passes in all values of the previous chart, so they must stay valid.
func TestReleasedValuesKeepWorking(t *testing.T) {
	t.Parallel()
	chart := newChart(t, operatorYAML(t), webhooksYAML(t))

	chart.wantAccepted(t, readTestdata(t, "released-values.yaml"))
	chart.wantAccepted(t, `
fullnameOverride: backup
rbac: {namespaced: false, roleNamespaces: {a: b}, helpers: {enabled: false}}
metrics: null`)

	// Booleans and numbers also work as strings.
	release := chart.render(t, noValues, "--set-string", "crd.enabled=false,metrics.port=80")
	release.wantNoObjects(t, crdKind)
	release.wantFields(t, deployment, managerContainer, `args: [--leader-elect, "--metrics-bind-address=:80"]`)
}

// As a dependency of another chart, the chart obeys the parent's global values and its condition.
func TestSubChart(t *testing.T) {
	t.Parallel()
	const job = `{apiVersion: batch/v1, kind: CronJob, metadata: {name: job, namespace: backup-system},
  spec: {jobTemplate: {spec: {template: {spec: {
    initContainers: [{image: localhost/a}], containers: [{image: team/b}]}}}}}}`
	const parentYAML = `{apiVersion: v2, name: platform, version: 1.0.0,
  dependencies: [{name: backup, version: 0.1.0, alias: saver, condition: saver.enabled}]}`
	child := newChart(t, operatorYAML(t), job)
	parent := testChart{projectDir: t.TempDir()}
	must(t, folder{"Chart.yaml": []byte(parentYAML)}.write(parent.dir()))
	must(t, os.CopyFS(filepath.Join(parent.dir(), "charts", "backup"), os.DirFS(child.dir())))

	// The global registry and pull secrets apply to every pod template.
	release := parent.render(t, `
other: value
global: {imageRegistry: "mirror.example.com:444/cache/", imagePullSecrets: [a, {name: b}], storageClass: fast}
saver: {enabled: true, manager: {imagePullSecrets: [own, {name: b}]}}`)
	release.wantFields(t, deployment, managerContainer, "image: mirror.example.com:444/cache/backup:v1")
	release.wantFields(t, deployment, podSpec, "imagePullSecrets: [{name: own}, {name: a}, {name: b}]")
	release.wantFields(t, "CronJob no/job", "spec.jobTemplate.spec.template.spec", `
imagePullSecrets: [{name: a}, {name: b}]
initContainers: [{image: "mirror.example.com:444/cache/a"}]
containers: [{image: "mirror.example.com:444/cache/team/b"}]`)

	release = parent.render(t, "saver: {enabled: false}")
	expect.Equal(t, "objects of the disabled chart", len(release), 0)

	// Unknown values are still rejected.
	_, err := parent.tryRender(t, "saver: {replicaCount: 2}")
	wantErrorWith(t, err, "replicaCount")
}

// manager.image.digest replaces the image's digest, and keeps its tag.
func TestDigest(t *testing.T) {
	t.Parallel()
	oldDigest, newDigest := "sha256:"+strings.Repeat("a", 64), "sha256:"+strings.Repeat("b", 64)
	for _, tc := range []struct{ image, want string }{
		{image: "backup:v1", want: "backup:v1@" + newDigest},
		{image: "backup@" + oldDigest, want: "backup@" + newDigest},
		{image: "backup:v1@" + oldDigest, want: "backup:v1@" + newDigest},
	} {
		chart := newChart(t, operatorYAML(t, withImage(tc.image)))

		release := chart.render(t, noValues, "--set", "manager.image.digest="+newDigest)

		release.wantFields(t, deployment, managerContainer, "image: example.com:5000/"+tc.want)
	}
}

// manager.hostNetwork overrides the manifests. It sets a matching DNS policy unless one is given.
func TestHostNetwork(t *testing.T) {
	t.Parallel()
	onPodNetwork := newChart(t, operatorYAML(t))
	onHostNetwork := newChart(t, operatorYAML(t, withPodField("hostNetwork: true")))

	release := onPodNetwork.render(t, "manager: {hostNetwork: true}")
	release.wantFields(t, deployment, podSpec, "{hostNetwork: true, dnsPolicy: ClusterFirstWithHostNet}")

	release = onPodNetwork.render(t, "manager: {hostNetwork: true, dnsPolicy: Default}")
	release.wantFields(t, deployment, podSpec, "{hostNetwork: true, dnsPolicy: Default}")

	release = onHostNetwork.render(t, "manager: {hostNetwork: false}")
	release.wantFields(t, deployment, podSpec, "{hostNetwork: null, dnsPolicy: null}")

	release = onHostNetwork.render(t, "manager: {hostNetwork: null}") // as after --reuse-values
	release.wantFields(t, deployment, podSpec, "hostNetwork: true")
}

// Every object gets Helm's standard labels and commonLabels. Selectors do not, and a label that the
// manifests already have keeps its value.
func TestStandardLabels(t *testing.T) {
	t.Parallel()
	withOwnName := edit{from: "labels: {app: backup}", to: "labels: {app: backup, app.kubernetes.io/name: own}"}
	chart := newChart(t, operatorYAML(t, withOwnName))

	// These values enable all optional objects. The tag must be trimmed to be a valid label value.
	release := chart.render(t, `
commonLabels: {team: 7, app: backup}
prometheus: {enabled: true}
networkPolicy: {enabled: true}
manager: {replicas: 2, image: {tag: _1.10_}}`)

	const wantLabels = `{app.kubernetes.io/instance: any, app.kubernetes.io/version: "1.10",
  app.kubernetes.io/managed-by: Helm, helm.sh/chart: backup-0.1.0, team: "7"}`
	selectorPaths := []string{"spec.selector", "spec.podSelector", podSpec + ".topologySpreadConstraints"}
	for name, obj := range release {
		release.wantFields(t, name, "metadata.labels", wantLabels)
		for _, path := range selectorPaths {
			if selector := show(find(obj.Object, path)); strings.Contains(selector, "instance") {
				t.Errorf("%s has a standard label in %s: %s", name, path, selector)
			}
		}
	}
	release.wantFields(t, deployment, "metadata.labels", "app.kubernetes.io/name: backup")
	release.wantFields(t, deployment, "spec.template.metadata.labels", wantLabels)
	release.wantFields(t, deployment, "spec.template.metadata.labels", "app.kubernetes.io/name: own")
}

// Several replicas get a PodDisruptionBudget, and are spread over the nodes.
func TestSeveralReplicas(t *testing.T) {
	t.Parallel()
	chart := newChart(t, operatorYAML(t, withTwoReplicas))

	release := chart.render(t, noValues)
	release.wantFields(t, "PodDisruptionBudget no/backup-controller-manager", "spec",
		"{maxUnavailable: 1, selector: {matchLabels: {app: backup}}}")
	release.wantFields(t, deployment, podSpec+".topologySpreadConstraints",
		"{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: backup}}}")

	// Values can turn both off.
	for _, values := range []string{
		"manager: {replicas: 1}",
		"{podDisruptionBudget: {enabled: false}, manager: {affinity: {podAntiAffinity: {a: b}}}}",
	} {
		release = chart.render(t, values)
		release.wantNoObjects(t, "PodDisruptionBudget ")
		release.wantFields(t, deployment, podSpec, "topologySpreadConstraints: null")
	}

	// If the manifests have a budget for the operator, the chart adds none.
	budgetFor := func(app string) string {
		return fmt.Sprintf(`{apiVersion: policy/v1, kind: PodDisruptionBudget,
  metadata: {name: for-%s, namespace: backup-system}, spec: {selector: {matchLabels: {app: %s}}}}`, app, app)
	}
	chart = newChart(t, operatorYAML(t), budgetFor("backup"), budgetFor("other"))
	release = chart.render(t, "manager: {replicas: 2}")
	release.wantNoObjects(t, "PodDisruptionBudget no/backup")

	// The value removes only the operator's budget.
	release = chart.render(t, "podDisruptionBudget: {enabled: false}")
	release.wantNoObjects(t, "PodDisruptionBudget no/for-backup")
	release.wantFields(t, "PodDisruptionBudget no/for-other", "metadata", "name: for-other")
}

// Values rename the ServiceAccount, aggregate roles, and restrict roles to namespaces.
func TestAccountsAndRoles(t *testing.T) {
	t.Parallel()
	const label = "rbac.authorization.k8s.io/aggregate-to-edit"
	chart := newChart(t, operatorYAML(t), `
{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole,
  metadata: {name: editor, labels: {`+label+`: "false"}}, rules: [{verbs: [create]}]}
---
{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: {name: reader},
  rules: [{nonResourceURLs: [/metrics], verbs: [get]}]}`)

	// Only a role with the label is aggregated. The account is renamed wherever it is used.
	release := chart.render(t, "{rbac: {aggregateToEdit: true}, serviceAccount: {name: 123, labels: {a: b}}}")
	release.wantFields(t, "ClusterRole editor", "metadata.labels", label+": 'true'")
	release.wantFields(t, "ClusterRole backup-manager-role", "metadata.labels", label+": null")
	release.wantFields(t, "ServiceAccount no/123", "metadata.labels", "a: b")
	release.wantFields(t, deployment, podSpec, "serviceAccountName: '123'")
	release.wantFields(t, "ClusterRoleBinding backup-manager-rolebinding", "subjects", "name: '123'")
	release.wantNoObjects(t, "ServiceAccount no/backup")

	// ClusterRoles become Roles, except for one with only non-resource URLs.
	release = chart.render(t, "watchNamespaces: [a]")
	release.wantFields(t, "Role a/editor", "rules", "verbs: [create]")
	release.wantNoObjects(t, "Role a/reader", "ClusterRole")
}

func TestOnlyCRDsWithOneVersionAndCertManagerGetAConversionWebhook(t *testing.T) {
	t.Parallel()
	crd := func(name, injectCAFrom, versions string) string {
		return fmt.Sprintf(`{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition,
  metadata: {name: %s, annotations: {cert-manager.io/inject-ca-from: '%s'}},
  spec: {versions: %s}}`, name, injectCAFrom, versions)
	}
	chart := newChart(t, operatorYAML(t), webhooksYAML(t),
		crd("one", "backup-system/backup-cert", "[{name: v1}]"),
		crd("two", "backup-system/backup-cert", "[{name: v1}, {name: v2}]"),
		crd("plain", "", "[{name: v1}]"))

	release := chart.render(t, noValues)

	release.wantFields(t, crdKind+" one", conversionService, "{name: backup-webhook, namespace: 'no', path: /convert}")
	release.wantFields(t, crdKind+" two", "spec", "conversion: null")
	release.wantFields(t, crdKind+" plain", "spec", "conversion: null")
}

// People can inspect the chart: its files are named after the objects, and it has a README.
func TestChartCanBeRead(t *testing.T) {
	t.Parallel()
	role := func(name, namespace string) string {
		return fmt.Sprintf(`{apiVersion: rbac.authorization.k8s.io/v1, kind: Role,
  metadata: {name: '%s', namespace: %s}}`, name, namespace)
	}

	chart := newChart(t, operatorYAML(t),
		role("a:B", "a"), role("a:b", "a"), role("a:b", "b"), // Their file names collide.
		role(strings.Repeat("x", 253), "a")) // This is too long for a file name.

	entries, err := os.ReadDir(filepath.Join(chart.dir(), "objects"))
	must(t, err)
	for _, name := range []string{
		"deployment-backup-controller-manager.yaml", "role-a_b.yaml", "role-a_b-2.yaml", "role-a_b-3.yaml",
	} {
		if !slices.ContainsFunc(entries, func(e os.DirEntry) bool { return e.Name() == name }) {
			t.Errorf("%s is not among %v", name, entries)
		}
	}

	readme, err := helm(t.Context(), io.Discard, "show", "readme", chart.dir())
	must(t, err)
	expect.Contains(t, "README", string(readme), "| `manager.image.repository` | `\"example.com:5000/backup\"` |")
}
