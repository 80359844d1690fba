// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package chart

import (
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestUnknownValuesAreRefused(t *testing.T) {
	t.Parallel()
	p := newProject(t, manifests(t, "operator"))
	for value, want := range map[string]string{
		"serviceAccount.create=false":     "create",
		"rbac.create=false":               "create",
		"image.tag=v2":                    "image",
		"resources.limits.memory=1Gi":     "resources",
		"imagePullSecrets[0].name=a":      "imagePullSecrets",
		"manager.image.pullSecrets=a":     "pullSecrets",
		"watchNamespace={a}":              "watchNamespace",
		"manager.watchNamespaces={a}":     "watchNamespaces",
		"crd.keep=no":                     "keep",
		"manager.image.digest=abc":        "digest",
		"manager.imagePullSecrets=a":      "imagePullSecrets",
		"manager.replicas=-1":             "replicas",
		"manager.image.pullPolicy=always": "pullPolicy",
		"metrics.port=0":                  "port",
		"webhook.port=https":              "port",
	} {
		_, err := p.try(t, "", "--set", value)
		wantError(t, err, "schema", want)
	}
}

// helm upgrade --reuse-values gives a chart all values of the one before.
func TestReleasedValuesKeepWorking(t *testing.T) {
	t.Parallel()
	p := newProject(t, manifests(t, "operator"), manifests(t, "webhooks"))
	p.render(t, manifests(t, "released-values"))
	p.render(t, `{fullnameOverride: backup, rbac: {namespaced: false, roleNamespaces: {a: b}, helpers: {enabled: false}}, metrics: null}`)
	r := p.render(t, "", "--set-string", "crd.enabled=false,metrics.port=80")
	r.wantNone(t, crdKind)
	r.want(t, deployment, containers, `args: [--leader-elect, "--metrics-bind-address=:80"]`)
}

func TestSubChart(t *testing.T) {
	t.Parallel()
	const job = `{apiVersion: batch/v1, kind: CronJob, metadata: {name: job, namespace: backup-system},
  spec: {jobTemplate: {spec: {template: {spec: {initContainers: [{image: localhost/a}], containers: [{image: team/b}]}}}}}}`
	child := newProject(t, manifests(t, "operator"), job)
	parent := project(t.TempDir())
	must(t, folder{"Chart.yaml": []byte(`{apiVersion: v2, name: platform, version: 1.0.0,
  dependencies: [{name: backup, version: 0.1.0, alias: saver, condition: saver.enabled}]}`)}.write(parent.chart()))
	must(t, os.CopyFS(filepath.Join(parent.chart(), "charts", "backup"), os.DirFS(child.chart())))

	r := parent.render(t, `
other: value
global: {imageRegistry: "mirror.example.com:444/cache/", imagePullSecrets: [a, {name: b}], storageClass: fast}
saver: {enabled: true, manager: {imagePullSecrets: [own, {name: b}]}}`)
	r.want(t, deployment, containers, "image: mirror.example.com:444/cache/backup:v1")
	r.want(t, deployment, pod, "imagePullSecrets: [{name: own}, {name: a}, {name: b}]")
	r.want(t, "CronJob no/job", "spec.jobTemplate.spec.template.spec", `
imagePullSecrets: [{name: a}, {name: b}]
initContainers: [{image: "mirror.example.com:444/cache/a"}]
containers: [{image: "mirror.example.com:444/cache/team/b"}]`)
	parent.render(t, "saver: {enabled: false}").wantNone(t, "")
	_, err := parent.try(t, "saver: {replicaCount: 2}")
	wantError(t, err, "replicaCount")
}

func TestDigest(t *testing.T) {
	t.Parallel()
	old, digest := "@sha256:"+strings.Repeat("a", 64), "sha256:"+strings.Repeat("b", 64)
	for tag, want := range map[string]string{":v1": ":v1@", old: "@", ":v1" + old: ":v1@"} {
		r := newProject(t, manifests(t, "operator", "backup:v1", "backup"+tag)).render(t, "", "--set", "manager.image.digest="+digest)
		r.want(t, deployment, containers, "image: example.com:5000/backup"+want+digest)
	}
}

func TestHostNetwork(t *testing.T) {
	t.Parallel()
	p := newProject(t, manifests(t, "operator"))
	p.render(t, "manager: {hostNetwork: true}").want(t, deployment, pod, "{hostNetwork: true, dnsPolicy: ClusterFirstWithHostNet}")
	p.render(t, "manager: {hostNetwork: true, dnsPolicy: Default}").want(t, deployment, pod, "{hostNetwork: true, dnsPolicy: Default}")

	p = newProject(t, manifests(t, "operator", "securityContext: {runAsNonRoot: true}", "hostNetwork: true"))
	p.render(t, "manager: {hostNetwork: false}").want(t, deployment, pod, "{hostNetwork: null, dnsPolicy: null}")
	p.render(t, "manager: {hostNetwork: null}").want(t, deployment, pod, "hostNetwork: true") // as after --reuse-values
}

func TestStandardLabels(t *testing.T) {
	t.Parallel()
	p := newProject(t, manifests(t, "operator", "labels: {app: backup}", "labels: {app: backup, app.kubernetes.io/name: own}"))
	r := p.render(t, `{commonLabels: {team: 7, app: backup}, prometheus: {enabled: true}, networkPolicy: {enabled: true},
  manager: {replicas: 2, image: {tag: _1.10_}}}`)
	const labels = `{app.kubernetes.io/instance: any, app.kubernetes.io/version: "1.10", app.kubernetes.io/managed-by: Helm,
  helm.sh/chart: backup-0.1.0, team: "7"}`
	for name, o := range r {
		r.want(t, name, "metadata.labels", labels)
		for _, path := range []string{"spec.selector", "spec.podSelector", pod + ".topologySpreadConstraints"} {
			if selector := show(find(o.Object, path)); strings.Contains(selector, "instance") {
				t.Errorf("%s has a standard label in %s: %s", name, path, selector)
			}
		}
	}
	r.want(t, deployment, "metadata.labels", "app.kubernetes.io/name: backup")
	r.want(t, deployment, "spec.template.metadata.labels", labels)
	r.want(t, deployment, "spec.template.metadata.labels", "app.kubernetes.io/name: own")
}

func TestSeveralReplicas(t *testing.T) {
	t.Parallel()
	const kind, spread = "PodDisruptionBudget ", pod + ".topologySpreadConstraints"
	p := newProject(t, manifests(t, "operator", "replicas: 1", "replicas: 2"))
	r := p.render(t, "")
	r.want(t, kind+"no/backup-controller-manager", "spec", "{maxUnavailable: 1, selector: {matchLabels: {app: backup}}}")
	r.want(t, deployment, spread, "{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: backup}}}")
	for _, values := range []string{
		"manager: {replicas: 1}",
		"{podDisruptionBudget: {enabled: false}, manager: {affinity: {podAntiAffinity: {a: b}}}}",
	} {
		r = p.render(t, values)
		r.wantNone(t, kind)
		r.want(t, deployment, pod, "topologySpreadConstraints: null")
	}

	const budget = `{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: own, namespace: backup-system},
  spec: {selector: {matchLabels: {app: backup}}}}`
	p = newProject(t, manifests(t, "operator"), budget, strings.NewReplacer("own", "another", "app: backup", "app: other").Replace(budget))
	p.render(t, "manager: {replicas: 2}").wantNone(t, kind+"no/backup")
	r = p.render(t, "podDisruptionBudget: {enabled: false}")
	r.wantNone(t, kind+"no/own")
	r.want(t, kind+"no/another", "metadata", "name: another")
}

func TestAccountsAndRoles(t *testing.T) {
	t.Parallel()
	const label = "rbac.authorization.k8s.io/aggregate-to-edit"
	p := newProject(t, manifests(t, "operator"), `
{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: {name: editor, labels: {`+label+`: "false"}},
  rules: [{verbs: [create]}]}
---
{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: {name: reader},
  rules: [{nonResourceURLs: [/metrics], verbs: [get]}]}`)
	r := p.render(t, "{rbac: {aggregateToEdit: true}, serviceAccount: {name: 123, labels: {a: b}}}")
	r.want(t, "ClusterRole editor", "metadata.labels", label+": 'true'")
	r.want(t, "ClusterRole backup-manager-role", "metadata.labels", label+": null")
	r.want(t, "ServiceAccount no/123", "metadata.labels", "a: b")
	r.want(t, deployment, pod, "serviceAccountName: '123'")
	r.want(t, "ClusterRoleBinding backup-manager-rolebinding", "subjects", "name: '123'")
	r.wantNone(t, "ServiceAccount no/backup")

	r = p.render(t, "watchNamespaces: [a]")
	r.want(t, "Role a/editor", "rules", "verbs: [create]")
	r.wantNone(t, "Role a/reader", "ClusterRole")
}

func TestOnlyCRDsWithOneVersionAndCertManagerGetAConversionWebhook(t *testing.T) {
	t.Parallel()
	crd := func(name, ca, versions string) string {
		return "{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, spec: {versions: " + versions + "}, " +
			"metadata: {name: " + name + ", annotations: {cert-manager.io/inject-ca-from: '" + ca + "'}}}"
	}
	const ca = "backup-system/backup-cert"
	r := newProject(t, manifests(t, "operator"), manifests(t, "webhooks"),
		crd("one", ca, "[{name: v1}]"), crd("two", ca, "[{name: v1}, {name: v2}]"), crd("plain", "", "[{name: v1}]")).render(t, "")
	r.want(t, crdKind+" one", conversionService, "{name: backup-webhook, namespace: 'no', path: /convert}")
	r.want(t, crdKind+" two", "spec", "conversion: null")
	r.want(t, crdKind+" plain", "spec", "conversion: null")
}

func TestChartCanBeRead(t *testing.T) {
	t.Parallel()
	role := func(name, namespace string) string {
		return "{apiVersion: rbac.authorization.k8s.io/v1, kind: Role, metadata: {name: '" + name + "', namespace: " + namespace + "}}"
	}
	p := newProject(t, manifests(t, "operator"), role("a:B", "a"), role("a:b", "a"), role("a:b", "b"), role(strings.Repeat("x", 253), "a"))
	entries, err := os.ReadDir(filepath.Join(p.chart(), "objects"))
	must(t, err)
	for _, name := range []string{"deployment-backup-controller-manager.yaml", "role-a_b.yaml", "role-a_b-2.yaml", "role-a_b-3.yaml"} {
		if !slices.ContainsFunc(entries, func(e os.DirEntry) bool { return e.Name() == name }) {
			t.Errorf("%s is not among %v", name, entries)
		}
	}
	readme, err := helm(t.Context(), io.Discard, "show", "readme", p.chart())
	must(t, err)
	if want := "| `manager.image.repository` | `\"example.com:5000/backup\"` |"; !strings.Contains(string(readme), want) {
		t.Errorf("the README lacks %q:\n%s", want, readme)
	}
}
