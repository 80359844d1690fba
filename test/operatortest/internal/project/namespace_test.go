// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package project

import (
	"fmt"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// A chart's objects go where helm install would put them, so that its bindings grant what they say.
// A prerequisite stays in "default".
func TestNamespaceOfAChart(t *testing.T) {
	const role = "{apiVersion: rbac.authorization.k8s.io/v1, kind: Role, metadata: {name: a}}\n---\n"
	const account = "---\n{apiVersion: v1, kind: ServiceAccount, metadata: {name: default}}\n"
	bindingOf := func(account, namespace string) string {
		return fmt.Sprintf("---\n{apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, metadata: {name: a}, "+
			"subjects: [{kind: ServiceAccount, name: %s, namespace: %s}]}\n", account, namespace)
	}
	plain := deploymentWith("{name: manager}") // its account is named default
	inDefault := bindingOf("default", "default")

	for name, tc := range map[string]struct{ manifests, wantPod, wantRole string }{
		"no sign":                     {manifests: plain, wantPod: "default", wantRole: "default"},
		"binding":                     {manifests: plain + bindingOf("default", "own"), wantPod: "own", wantRole: "own"},
		"binding of another account":  {manifests: plain + bindingOf("prometheus", "other"), wantPod: "default", wantRole: "default"},
		"binding also for default":    {manifests: plain + bindingOf("default", "own") + inDefault, wantPod: "default", wantRole: "default"},
		"Deployment in a chart":       {manifests: "# Source: a.yaml\n" + inOwnNamespace, wantPod: "own", wantRole: "own"},
		"Deployment, but not account": {manifests: inOwnNamespace + account, wantPod: "own", wantRole: "own"},
		"Deployment in no chart":      {manifests: inOwnNamespace, wantPod: "own", wantRole: "default"},
	} {
		p, err := Read(t.Context(), newStubProject(t, projectFiles{
			"Makefile":                  renderRule,
			"main.go":                   mainWithManager,
			"rendered.yaml":             role + tc.manifests,
			"test/prerequisites/a.yaml": "{apiVersion: v1, kind: Secret, metadata: {name: a}}",
		}))

		harness.Must(t, err)
		expect.Equal(t, name+": namespace of the pod", p.Pod.Namespace, tc.wantPod)
		expect.Equal(t, name+": namespace of the Role", p.NamespaceOf(p.Objects[0]), tc.wantRole)
		expect.Equal(t, name+": the prerequisite is in default", p.Has("Secret", "default", "a"), true)
	}
}

// config/default is no chart, so a binding for another namespace must stay the mistake that it is.
func TestNamespaceOfKustomizeIsNotGuessed(t *testing.T) {
	manifests := deploymentWith("{name: manager}") + "---\n{apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, " +
		"metadata: {name: a}, subjects: [{kind: ServiceAccount, name: default, namespace: typo}]}"

	p, err := Read(t.Context(), newStubProject(t, projectFiles{"main.go": mainWithManager, "rendered.yaml": manifests}))

	harness.Must(t, err)
	expect.Equal(t, "namespace of the pod", p.Pod.Namespace, "default")
}

// Only a chart is known to be installed in the namespace that its bindings name. In other manifests,
// that namespace may be a typo.
func TestGuessedNamespaceWarnsUnlessForAChart(t *testing.T) {
	manifests := deploymentWith("{name: manager}") + "---\n{apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, " +
		"metadata: {name: a}, subjects: [{kind: ServiceAccount, name: default, namespace: own}]}"

	for name, tc := range map[string]struct {
		manifests    string
		wantWarnings int
	}{
		"chart":    {manifests: "# Source: a.yaml\n" + manifests},
		"no chart": {manifests: manifests, wantWarnings: 1},
		"no guess": {manifests: inOwnNamespace},
	} {
		dir := newStubProject(t, projectFiles{"Makefile": renderRule, "main.go": mainWithManager, "rendered.yaml": tc.manifests})

		p, err := Read(t.Context(), dir)

		harness.Must(t, err)
		expect.Equal(t, name+": warnings", len(p.Warnings()), tc.wantWarnings)
	}
}

// The namespace that the recipe passes to Helm wins over a guess, which would be "own" here.
func TestNamespaceFlagOfHelm(t *testing.T) {
	const role = "# Source: a.yaml\n{apiVersion: rbac.authorization.k8s.io/v1, kind: Role, metadata: {name: a}}\n---\n"

	for name, tc := range map[string]struct{ recipe, want string }{
		"long flag":            {recipe: "bin/helm template a . --namespace release", want: "release"},
		"equals sign":          {recipe: "bin/helm template a . --namespace='release'", want: "release"},
		"short flag":           {recipe: "bin/helm template -n release a .|cat", want: "release"},
		"attached value":       {recipe: "bin/helm template a . -nrelease", want: "release"},
		"before the command":   {recipe: "bin/helm -n release template a .", want: "release"},
		"default":              {recipe: "bin/helm template a . -n default", want: "default"},
		"repeated flag":        {recipe: "bin/helm template a . -n first -n release", want: "release"},
		"variables of make":    {recipe: `"$(CURDIR)/bin/helm" template a . -n $(NAMESPACE)`, want: "release"},
		"two lines":            {recipe: "bin/helm template a . \\\n\t-n release", want: "release"},
		"after another step":   {recipe: "bin/helm lint -n other >/dev/null && bin/helm template a . -n release", want: "release"},
		"no flag":              {recipe: "bin/helm template a . --no-hooks", want: "own"},
		"variable of a shell":  {recipe: "bin/helm template a . -n first -n $$NAMESPACE", want: "own"},
		"flag of a filter":     {recipe: "bin/helm template a . | sed -n p", want: "own"},
		"flag in a value":      {recipe: "bin/helm template a . --set 'args=a -n other b'", want: "own"},
		"command substitution": {recipe: "bin/helm template a . --set tag=$$(echo $$(echo) -n other b)", want: "own"},
		"comment":              {recipe: "bin/helm template a . # -n other", want: "own"},
		"two charts":           {recipe: "bin/helm template b . -n other >/dev/null\n\tbin/helm template a .", want: "own"},
	} {
		p, err := Read(t.Context(), newStubProject(t, projectFiles{
			"Makefile":      "NAMESPACE = release\nrender:\n\t@" + tc.recipe + "\n",
			"bin/helm":      "#!/bin/sh\ncat rendered.yaml\n",
			"main.go":       mainWithManager,
			"rendered.yaml": role + "# Source: b.yaml\n" + inOwnNamespace,
		}))

		harness.Must(t, err)
		expect.Equal(t, name+": namespace of the Role", p.NamespaceOf(p.Objects[0]), tc.want)
		expect.Equal(t, name+": namespace of the pod", p.Pod.Namespace, "own")
		expect.Equal(t, name+": warnings", len(p.Warnings()), 0)
	}
}

// The flag of Helm applies only if the chart has the operator, and not just a dependency of it.
func TestNamespaceFlagOfADependency(t *testing.T) {
	const (
		role      = "---\n{apiVersion: rbac.authorization.k8s.io/v1, kind: Role, metadata: {name: a}}\n---\n"
		configMap = "{apiVersion: v1, kind: ConfigMap, metadata: {name: a}}\n"
		source    = "---\n# Source: a.yaml\n"
	)
	deployment := deploymentWith("{name: manager}")
	daemonSet := strings.Replace(deployment, "Deployment", "DaemonSet", 1)
	redis := strings.Replace(deploymentWith("{name: redis}"), "name: operator", "name: redis", 1)

	for name, tc := range map[string]struct{ plain, chart, want string }{
		"plain Deployment":       {plain: role + deployment, chart: source + configMap, want: "default"},
		"plain DaemonSet":        {plain: role + daemonSet, chart: source + configMap, want: "default"},
		"with its own namespace": {plain: role + inOwnNamespace, chart: source + configMap, want: "own"},
		"operator in the chart":  {plain: role, chart: source + deployment, want: "release"},
		"workload in the chart":  {plain: role + deployment, chart: source + redis, want: "default"},
		"plain dependency":       {plain: role + redis, chart: source + deployment, want: "release"},
		"comments filtered out":  {chart: role + deployment, want: "release"},
	} {
		p, err := Read(t.Context(), newStubProject(t, projectFiles{
			"Makefile":      "render:\n\t@cat plain.yaml\n\t@bin/helm template a . -n release\n",
			"bin/helm":      "#!/bin/sh\ncat rendered.yaml\n",
			"main.go":       mainWithManager,
			"plain.yaml":    tc.plain + "\n",
			"rendered.yaml": tc.chart,
		}))

		harness.Must(t, err)
		expect.Equal(t, name+": namespace of the Role", p.NamespaceOf(p.Objects[0]), tc.want)
		expect.Equal(t, name+": namespace of the pod", p.Pod.Namespace, tc.want)
	}
}
