// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build unix

package ship_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// A deploy takes away the access that the manifests no longer give, and gives it back only on request.
func TestRestrictAndWiden(t *testing.T) {
	f := newFixture(t)
	f.send("create", namespace("a"), namespace("b"))
	f.mustMake("deploy", forAllNamespaces("home"))
	f.mayReadSecrets("home", "default", "yes")

	f.mustMake("deploy CONFIG=config/namespaces", forNamespaces("home", "a", "b"))
	f.wantBindings("after the restriction", "a b")
	f.mayReadSecrets("home", "default", "no")

	// The Makefile's own CONFIG may restrict further.
	f.mustMake("deploy", forNamespaces("home", "a"))
	f.mayReadSecrets("home", "b", "no")
	f.mayReadSecrets("home", "a", "yes")

	_, err := f.make("deploy", forAllNamespaces("home"))
	wantErrorWith(t, err, "installed only for a,", "CONFIG=config/default", "Nothing was changed")
	f.wantBindings("after a deploy without CONFIG", "a")

	f.mustMake("deploy CONFIG=config/default", forAllNamespaces("home"))
	f.wantBindings("after a deploy with CONFIG", "*")

	// A leftover RoleBinding beside the ClusterRoleBinding is no restriction.
	f.send("apply --server-side", binding("b", "home"))
	f.mustMake("deploy", forAllNamespaces("home"))
	f.wantBindings("after a deploy over a leftover", "*")
}

// A restriction also takes away the right to edit webhook configurations, which has its own binding.
func TestRestrictionRevokesTheCABinding(t *testing.T) {
	const name = "team-backup-webhook-ca-editor-role"
	caBinding := strings.Replace(binding("", "home"), bindingName, name, 1)
	restricted := forNamespaces("home", "default")
	f := newFixture(t)
	exists := func() bool { return f.kubectl("get clusterrolebinding --ignore-not-found "+name) != "" }
	f.mustMake("deploy", forAllNamespaces("home"), caBinding)

	f.mustMake("deploy CONFIG=config/namespaces", restricted, caBinding)
	expect.Equal(t, "the binding exists while the manifests have it", exists(), true)

	f.mustMake("deploy CONFIG=config/namespaces", restricted)
	expect.Equal(t, "the binding exists once the manifests lack it", exists(), false)

	f.send("create", caBinding)
	f.mustMake("deploy CONFIG=config/namespaces", restricted)
	expect.Equal(t, "the binding exists if a person has made it", exists(), true)
}

// An overlay may also move the restricted operator. Forgetting it must not add one for all namespaces.
func TestForgottenOverlayDoesNotWiden(t *testing.T) {
	f := newFixture(t)
	f.mustMake("deploy CONFIG=config/team", forNamespaces("team", "default"))

	_, err := f.make("deploy", forAllNamespaces("home"))
	wantErrorWith(t, err, "operator in the namespace team", "CONFIG=config/default", "Nothing was changed")
	f.wantBindings("after a deploy without CONFIG", "default")

	// The binding of an operator that is gone is no obstacle.
	f.kubectl("delete serviceaccount manager --namespace=team")
	f.mustMake("deploy", forAllNamespaces("home"))
	f.wantBindings("without that operator", "* default")
}

// Bindings of the same name stay if a person or another tool made them, or if others need them.
func TestDeployKeepsOthersBindings(t *testing.T) {
	f := newFixture(t)
	f.send("create", namespace("a"), namespace("helm"), namespace("person"), namespace("shared"), namespace("twin"))
	f.send("apply --server-side --field-manager=helm", binding("helm", "home"))
	f.send("apply", binding("person", "home"))
	f.send("apply --server-side", binding("shared", "home", "other"), binding("twin", "other"))
	const all = "a helm person shared twin"

	out := f.mustMake("deploy", forNamespaces("home", "a"))

	f.wantBindings("after the deploy", all)
	expect.Contains(t, "output", out, "keeps its access to the namespace person")
	wantMention(t, out, "twin", false)

	// Somebody else's ClusterRoleBinding undoes the restriction, which must not look like a success.
	f.send("create", binding("", "home"))
	_, err := f.make("deploy", forNamespaces("home", "a"))
	wantErrorWith(t, err, "the operator is deployed, but", "kubectl delete clusterrolebinding "+bindingName)
	f.wantBindings("after the failure", "* "+all)

	f.mustMake("undeploy", forNamespaces("home", "a"))
	f.wantBindings("after make undeploy", "* helm person shared twin")
}

// kubectl puts a RoleBinding without a namespace into that of its context. It is not stale there.
func TestDeployKeepsABindingWithoutNamespace(t *testing.T) {
	f := newFixture(t)
	manifests := strings.ReplaceAll(forNamespaces("home", "default"), `, namespace: "default"`, "")

	f.mustMake("deploy", manifests)
	f.mustMake("deploy", manifests)

	f.wantBindings("after the second deploy", "default")
}

// A deployer with few rights can still deploy, and learns what is left to do.
func TestLimitedDeployer(t *testing.T) {
	f := newFixture(t)
	f.mustMake("deploy", forAllNamespaces("home"))
	f.send("create", namespace("a"))
	grant := func(name, rule, probe string) {
		f.kubectl("create clusterrole " + name + " " + rule)
		f.kubectl("create clusterrolebinding " + name + " --user=ci --clusterrole=" + name)
		harness.Eventually(t, "the role "+name+" is in force", func() error {
			_, err := f.tryKubectl("auth can-i --as=ci " + probe)
			return err
		})
	}

	// Without the verb bind, a dry run rejects the binding of a role that does not exist yet.
	grant("apply", "--verb=get,create,patch --resource=namespaces,serviceaccounts,secrets,roles,rolebindings", "get secrets")
	out, err := f.deployAs("ci", forNamespaces("home", "a"))
	harness.Must(t, err)
	expect.Contains(t, "output", out, "note: you may not list clusterrolebindings")
	f.wantBindings("without the right to list", "* a")

	grant("list", "--verb=list --resource=clusterrolebindings", "list clusterrolebindings")
	_, err = f.deployAs("ci", forNamespaces("home", "a"))
	wantErrorWith(t, err, "Forbidden", "until you run:\n  kubectl --as=ci delete clusterrolebinding "+bindingName)
	f.wantBindings("without the right to delete", "* a")
}

// An operator in another namespace keeps its permissions for as long as its account exists.
func TestSecondNamespace(t *testing.T) {
	f := newFixture(t)
	f.mustMake("deploy", forAllNamespaces("first"))

	for _, target := range []string{"deploy", "undeploy"} {
		_, err := f.make(target+" CONFIG=config/second", forAllNamespaces("second"))
		wantErrorWith(t, err, "operator in the namespace first", "kubectl delete clusterrolebinding "+bindingName, "Nothing was changed")
	}
	f.mayReadSecrets("first", "default", "yes")
	expect.Equal(t, "the second namespace", f.kubectl("get namespace second --ignore-not-found"), "")

	// A CI job deletes its namespace, which leaves the binding behind.
	f.kubectl("delete serviceaccount manager --namespace=first")
	f.mustMake("deploy", forAllNamespaces("second"))
	f.mayReadSecrets("second", "default", "yes")

	// The advice for a move works.
	f.kubectl("delete clusterrolebinding " + bindingName)
	f.mustMake("deploy", forAllNamespaces("third"))
}

// Two operators for different namespaces leave each other alone, but may not share a namespace.
func TestTwoRestrictedOperators(t *testing.T) {
	f := newFixture(t)
	f.send("create", namespace("a"), namespace("b"))

	f.mustMake("deploy", forNamespaces("first", "a"))
	f.mustMake("deploy", forNamespaces("second", "b"))
	f.wantBindings("of both", "a b")

	_, err := f.make("deploy", forNamespaces("second", "a", "b"))
	wantErrorWith(t, err, "kubectl delete rolebinding "+bindingName+" --namespace a")
}

// The dry run cannot judge what needs a new namespace, but any other rejection stops the deploy.
func TestRejectedObjectChangesNothing(t *testing.T) {
	f := newFixture(t)
	configMap := func(metadata string) string { return "apiVersion: v1\nkind: ConfigMap\nmetadata: {" + metadata + "}" }

	for name, tc := range map[string]struct{ manifest, wantErr string }{
		"invalid object":    {configMap("name: Invalid, namespace: default"), "is invalid"},
		"missing namespace": {configMap("name: a, namespace: missing"), `"missing" not found`},
		"unknown kind":      {custom("Unknown", "v1", "name: a, namespace: home"), "needs the API acme.io/v1"},
		"no cert-manager":   {"apiVersion: cert-manager.io/v1\nkind: Issuer\nmetadata: {name: a, namespace: home}", "needs cert-manager"},
	} {
		_, err := f.make("deploy", forAllNamespaces("home"), tc.manifest)

		expect.Contains(t, name, fmt.Sprint(err), tc.wantErr)
		expect.Equal(t, name+": created", f.kubectl("get namespace/home clusterrole/manager-role --ignore-not-found"), "")
	}
}

// The advice for missing namespaces is to create them, and nothing else.
func TestAdviceForMissingNamespaces(t *testing.T) {
	f := newFixture(t)
	manifests := forNamespaces("home", "a", "b", "default")

	_, err := f.make("deploy CONFIG=config/namespaces", manifests)

	wantErrorWith(t, err, ":\n  kubectl create namespace a\n  kubectl create namespace b\nNothing was changed")
	wantMention(t, fmt.Sprint(err), "storedVersions", false)

	f.kubectl("create namespace a")
	f.kubectl("create namespace b")
	f.mustMake("deploy CONFIG=config/namespaces", manifests)
}

// A binding cannot get another role, which the dry run must notice even if that role is new.
func TestRenamedRoleChangesNothing(t *testing.T) {
	f := newFixture(t)
	f.mustMake("deploy", forAllNamespaces("home"))

	_, err := f.make("deploy", strings.ReplaceAll(forAllNamespaces("home"), "name: manager-role", "name: renamed"))

	wantErrorWith(t, err, "roleRef", "Nothing was changed")
	expect.Equal(t, "the new role", f.kubectl("get clusterrole renamed --ignore-not-found"), "")
}

// A webhook configuration that the manifests have lost is deleted, so that writes work again. One
// of the same name stays if a person made it, or if it calls another operator.
func TestDroppedWebhooksAreDeleted(t *testing.T) {
	f := newFixture(t)
	operator := forAllNamespaces("home")
	defaulting, validation := webhooks("Mutating", "team-backup-defaulting", "home"), webhooks("Validating", "team-backup-validation", "home")
	want := func(when, names string) {
		t.Helper()
		got := f.kubectl("get mutatingwebhookconfigurations,validatingwebhookconfigurations --output=jsonpath={.items[*].metadata.name}")
		expect.Equal(t, "configurations "+when, got, names)
	}
	f.mustMake("deploy", operator, defaulting, validation)

	f.mustMake("deploy", operator, validation)
	want("without the last defaulter", "team-backup-validation")
	f.mustMake("deploy", operator)
	want("without any webhook", "")
	harness.Eventually(t, "writes work", func() error {
		_, err := f.tryKubectl("create quota any --dry-run=server")
		return err
	})

	f.mustMake("deploy", operator, validation)
	f.mustMake("undeploy", operator)
	want("after make undeploy", "")

	f.send("create", defaulting)
	f.send("apply --server-side", webhooks("Validating", "team-backup-validation", "elsewhere"))
	out := f.mustMake("deploy undeploy", operator)
	want("of others", "team-backup-defaulting team-backup-validation")
	expect.Contains(t, "output", out, "team-backup-defaulting, but it stays")
}

// Applying a terminating CRD succeeds, but the CRD then vanishes, so both targets fail. The operator is
// deployed nevertheless, because the CRD waits for it to remove a finalizer.
func TestTerminatingCRDIsNoSuccess(t *testing.T) {
	f := newFixture(t)
	f.setBases(backups)
	f.mustMake("install")
	f.awaitCRDs()
	f.send("create", custom("Backup", "v1", "name: held, namespace: default, finalizers: [acme.io/test]"))
	f.kubectl("delete crd backups.acme.io --wait=false")

	for target, outcome := range map[string]string{"deploy": "The manifests were applied", "install": "Nothing was changed"} {
		_, err := f.make(target, forAllNamespaces("home"), backups)
		wantErrorWith(t, err, "backups.acme.io is still being deleted: run this again", outcome)
	}
	f.wantBindings("after the failures", "*")

	f.kubectl(`patch backup held --type=merge --patch={"metadata":{"finalizers":null}}`)
	f.kubectl("delete crd backups.acme.io --ignore-not-found --timeout=2m")
	f.mustMake("deploy", forAllNamespaces("home"), backups)
	f.kubectl("get crd backups.acme.io")
}

// A terminating namespace accepts changes to the objects that it still has, and then deletes them.
func TestTerminatingNamespaceIsNoSuccess(t *testing.T) {
	f := newFixture(t)
	f.send("create", withMetadata("finalizers: [acme.io/test]", namespace("home")))
	f.kubectl("delete namespace home --wait=false")

	_, err := f.make("deploy", namespace("home"), role(""))

	wantErrorWith(t, err, "namespace home", "still being deleted: run this again")
}
