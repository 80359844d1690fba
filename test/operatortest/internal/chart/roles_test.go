// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package chart

import "testing"

func TestWatchNamespaces(t *testing.T) {
	p := newProject(t, manifests(t, "operator"), manifests(t, "webhooks"))
	for _, r := range []release{
		p.render(t, "", "--set", "watchNamespaces={a,20260101,no,a}"),
		p.render(t, `watchNamespaces: [a, 20260101, "no", "20260101"]`),
	} {
		r.wantNone(t, "ClusterRole")
		r.want(t, deployment, containers, `args: [--leader-elect, --metrics-bind-address=0, "--watch-namespaces=a,20260101,no"]`)
		for _, namespace := range []string{"a", "20260101", "no"} {
			r.want(t, "Role "+namespace+"/backup-manager-role", "", "rules: [{apiGroups: [acme.io], resources: [backups], verbs: [get, list, watch]}]")
			r.want(t, "RoleBinding "+namespace+"/backup-manager-rolebinding", "", `
roleRef: {kind: Role, name: backup-manager-role}
subjects: [{kind: ServiceAccount, name: backup-controller-manager, namespace: "no"}]`)
		}
		const hooks, watched = "ValidatingWebhookConfiguration backup-validation", `{key: kubernetes.io/metadata.name, operator: In, values: [a, "20260101", "no"]}`
		r.want(t, hooks, "webhooks.namespaceSelector",
			`matchExpressions: [{key: kubernetes.io/metadata.name, operator: NotIn, values: [kube-system, "no"]}, `+watched+"]")
		if got := find(r[hooks].Object, "webhooks.namespaceSelector"); len(got) != 2 {
			t.Errorf("the selectors are %v, want one for each webhook", got)
		}
	}
	r := p.render(t, "{watchNamespaces: [a], prometheus: {enabled: true}, manager: {args: ['--metrics-bind-address=:8443']}}")
	r.want(t, deployment, containers, `args: [--leader-elect, --metrics-bind-address=0, --watch-namespaces=a, "--metrics-bind-address=:8443"]`)
	r.wantNone(t, "Role no/")
}

func TestWatchNamespacesKeepsOtherRoles(t *testing.T) {
	const others = `
{apiVersion: rbac.authorization.k8s.io/v1, kind: Role, metadata: {name: backup-manager-role, namespace: backup-system}, rules: [{verbs: [own]}]}
---
{apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, metadata: {name: fixed, namespace: b}, roleRef: {kind: ClusterRole, name: backup-manager-role}}
---
{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRoleBinding, metadata: {name: viewer}, roleRef: {kind: ClusterRole, name: view}}`
	r := newProject(t, manifests(t, "operator"), others).render(t, `watchNamespaces: [a, "no"]`)
	r.want(t, "Role no/backup-manager-role", "rules", "verbs: [own]")
	r.want(t, "Role no/backup-manager-role-watched", "rules", "resources: [backups]")
	r.want(t, "RoleBinding no/backup-manager-rolebinding", "roleRef", "{kind: Role, name: backup-manager-role-watched}")
	r.want(t, "RoleBinding b/fixed", "roleRef", "{kind: Role, name: backup-manager-role-watched}")
	r.want(t, "Role b/backup-manager-role-watched", "rules", "resources: [backups]")
	r.want(t, "RoleBinding a/viewer", "roleRef", "{kind: ClusterRole, name: view}")
}

func TestWatchNamespacesRefusesBadNames(t *testing.T) {
	p := newProject(t, manifests(t, "operator"))
	for value, want := range map[string]string{
		"[no]":    "in quotes",
		"a":       "must be a list",
		"''":      "must be a list",
		"['']":    `"" is not a valid namespace name`,
		"['a,b']": `"a,b" is not a valid namespace name`,
	} {
		_, err := p.try(t, "watchNamespaces: "+value)
		wantError(t, err, want)
	}
}

func TestWatchNamespacesRefusesProjects(t *testing.T) {
	const injected = "\n  annotations: {cert-manager.io/inject-ca-from: backup-system/backup-cert}"
	operator := manifests(t, "operator")
	for want, installer := range map[string][]string{
		"backup-validation. Use a chart from make chart CONFIG=config/cert-manager": {operator, manifests(t, "webhooks", injected, "")},
		"restores.acme.io. Use a chart from make chart CONFIG=config/cert-manager":  {operator, manifests(t, "webhooks", ".io"+injected, ".io")},
		"backups.acme.io is cluster-scoped":                                         {manifests(t, "operator", "Namespaced", "Cluster")},
		"is aggregated":                                                             {manifests(t, "operator", "rules:", "aggregationRule: {}\nrules:")},
		"already set --watch-namespaces":                                            {manifests(t, "operator", "--leader-elect", "--watch-namespaces=b")},
	} {
		_, err := newProject(t, installer...).try(t, "watchNamespaces: [a]")
		wantError(t, err, "watchNamespaces cannot be used", want)
	}
}

func TestWatchNamespacesRefusesAnOperatorWithoutTheFlag(t *testing.T) {
	p := project(t.TempDir())
	must(t, folder{"cmd/main.go": []byte("package main"), "vendor/a/a.go": []byte(`"watch-namespaces"`)}.write(string(p)))
	must(t, p.make(t, manifests(t, "operator")))
	_, err := p.try(t, "watchNamespaces: [a]")
	wantError(t, err, "no --watch-namespaces flag", "wherry add namespaces")
}

func TestInstallerForSomeNamespaces(t *testing.T) {
	r := newProject(t, manifests(t, "operator", "--leader-elect", `"--watch-namespaces=a,backup-system"`)).render(t, "")
	r.want(t, deployment, containers, `args: ["--watch-namespaces=a,no", "--metrics-bind-address=:8443"]`)
}
