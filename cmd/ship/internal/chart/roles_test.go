// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package chart

import (
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
)

// These tests generate a chart from the manifests in testdata, and render it with Helm into a
// namespace called "no", which YAML reads as false if the chart forgets to quote it. Rendered
// objects are identified as "Kind namespace/name".

// watchNamespaces restricts the operator, its roles and its webhooks to the given namespaces. It
// also turns the metrics off, because protecting them needs cluster-wide permissions.
func TestWatchNamespaces(t *testing.T) {
	chart := newChart(t, operatorYAML(t), webhooksYAML(t))

	// Both lists have a duplicate, and names that look like a number and a boolean.
	fromFlag := chart.render(t, noValues, "--set", "watchNamespaces={a,20260101,no,a}")
	fromFile := chart.render(t, `watchNamespaces: [a, 20260101, "no", "20260101"]`)

	for _, release := range []renderedObjects{fromFlag, fromFile} {
		release.wantFields(t, deployment, managerContainer,
			`args: [--leader-elect, --metrics-bind-address=0, "--watch-namespaces=a,20260101,no"]`)

		release.wantNoObjects(t, "ClusterRole")
		for _, namespace := range []string{"a", "20260101", "no"} {
			release.wantFields(t, "Role "+namespace+"/backup-manager-role", topLevel,
				"rules: [{apiGroups: [acme.io], resources: [backups], verbs: [get, list, watch]}]")
			release.wantFields(t, "RoleBinding "+namespace+"/backup-manager-rolebinding", topLevel, `
roleRef: {kind: Role, name: backup-manager-role}
subjects: [{kind: ServiceAccount, name: backup-controller-manager, namespace: "no"}]`)
		}

		release.wantFields(t, webhookConfig, "webhooks.namespaceSelector", `matchExpressions:
- {key: kubernetes.io/metadata.name, operator: NotIn, values: [kube-system, "no"]}
- {key: kubernetes.io/metadata.name, operator: In, values: [a, "20260101", "no"]}`)
		selectors := find(release[webhookConfig].Object, "webhooks.namespaceSelector")
		expect.Equal(t, "webhooks with a selector", len(selectors), 2)
	}

	// A flag can turn the metrics on again. The release's namespace gets no Role unless it is listed.
	release := chart.render(t, `
watchNamespaces: [a]
prometheus: {enabled: true}
manager: {args: ['--metrics-bind-address=:8443']}`)
	release.wantFields(t, deployment, managerContainer,
		`args: [--leader-elect, --metrics-bind-address=0, --watch-namespaces=a, "--metrics-bind-address=:8443"]`)
	release.wantNoObjects(t, "Role no/")
}

// Turning the operator's ClusterRole into Roles must not break the project's other RBAC objects.
func TestWatchNamespacesKeepsOtherRoles(t *testing.T) {
	const (
		roleWithSameName = `{apiVersion: rbac.authorization.k8s.io/v1, kind: Role,
  metadata: {name: backup-manager-role, namespace: backup-system}, rules: [{verbs: [own]}]}`
		bindingElsewhere = `{apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding,
  metadata: {name: fixed, namespace: b}, roleRef: {kind: ClusterRole, name: backup-manager-role}}`
		bindingOfBuiltInRole = `{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRoleBinding,
  metadata: {name: viewer}, roleRef: {kind: ClusterRole, name: view}}`
	)
	chart := newChart(t, operatorYAML(t), roleWithSameName, bindingElsewhere, bindingOfBuiltInRole)

	release := chart.render(t, `watchNamespaces: [a, "no"]`)

	// The existing Role keeps its name, so the former ClusterRole gets a suffix.
	release.wantFields(t, "Role no/backup-manager-role", "rules", "verbs: [own]")
	release.wantFields(t, "Role no/backup-manager-role-watched", "rules", "resources: [backups]")
	release.wantFields(t, "RoleBinding no/backup-manager-rolebinding", "roleRef",
		"{kind: Role, name: backup-manager-role-watched}")

	// Namespace b is not watched, but its binding needs a copy of the Role.
	release.wantFields(t, "RoleBinding b/fixed", "roleRef", "{kind: Role, name: backup-manager-role-watched}")
	release.wantFields(t, "Role b/backup-manager-role-watched", "rules", "resources: [backups]")

	// A ClusterRole that is not part of the chart is bound in the watched namespaces.
	release.wantFields(t, "RoleBinding a/viewer", "roleRef", "{kind: ClusterRole, name: view}")
}

func TestWatchNamespacesRefusesBadNames(t *testing.T) {
	chart := newChart(t, operatorYAML(t))
	errorByValue := map[string]string{
		"[no]":    "in quotes", // YAML reads this as [false].
		"a":       "must be a list",
		"''":      "must be a list",
		"['']":    `"" is not a valid namespace name`,
		"['a,b']": `"a,b" is not a valid namespace name`,
	}
	for value, want := range errorByValue {
		_, err := chart.tryRender(t, "watchNamespaces: "+value)
		wantErrorWith(t, err, want)
	}
}

// If the operator cannot be restricted to namespaces, the chart says why.
func TestWatchNamespacesRefusesProjects(t *testing.T) {
	const injectCA = "\n  annotations: {cert-manager.io/inject-ca-from: backup-system/backup-cert}"
	withoutCertManager := edit{from: injectCA, to: ""}
	withoutCertManagerForCRD := edit{from: "restores.acme.io" + injectCA, to: "restores.acme.io"}
	withAggregatedRole := edit{from: "rules:", to: "aggregationRule: {}\nrules:"}
	tests := []struct {
		manifests  []string
		wantReason string
	}{{
		manifests:  []string{operatorYAML(t), webhooksYAML(t, withoutCertManager)},
		wantReason: "backup-validation. Use a chart from make chart CONFIG=config/cert-manager",
	}, {
		manifests:  []string{operatorYAML(t), webhooksYAML(t, withoutCertManagerForCRD)},
		wantReason: "restores.acme.io. Use a chart from make chart CONFIG=config/cert-manager",
	}, {
		manifests:  []string{operatorYAML(t, withCRDSpec("scope: Cluster"))},
		wantReason: "backups.acme.io is cluster-scoped",
	}, {
		manifests:  []string{operatorYAML(t, withAggregatedRole)},
		wantReason: "is aggregated",
	}, {
		manifests:  []string{operatorYAML(t, withFlag("--watch-namespaces=b"))},
		wantReason: "already set --watch-namespaces",
	}}
	for _, tc := range tests {
		_, err := newChart(t, tc.manifests...).tryRender(t, "watchNamespaces: [a]")
		wantErrorWith(t, err, "watchNamespaces cannot be used", tc.wantReason)
	}
}

func TestWatchNamespacesRefusesAnOperatorWithoutTheFlag(t *testing.T) {
	source := folder{
		"cmd/main.go":   []byte("package main"),
		"vendor/a/a.go": []byte(`"watch-namespaces"`), // Vendored code does not count.
	}
	chart := newChartWithSource(t, source, operatorYAML(t))

	_, err := chart.tryRender(t, "watchNamespaces: [a]")

	wantErrorWith(t, err, "no --watch-namespaces flag", "wherry add namespaces")
}

// An operator that watches its own namespace, backup-system, watches that of the release instead.
func TestInstallerForSomeNamespaces(t *testing.T) {
	chart := newChart(t, operatorYAML(t, withFlag(`"--watch-namespaces=a,backup-system"`)))

	release := chart.render(t, noValues)

	release.wantFields(t, deployment, managerContainer,
		`args: ["--watch-namespaces=a,no", "--metrics-bind-address=:8443"]`)
}
