// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build unix

package ship_test

import (
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
)

var (
	backups = definition("Backup", "Namespaced", "v1")
	vaults  = definition("Vault", "Cluster", "v1")
)

// make undeploy deletes no custom resource. Its advice leads to a complete removal.
func TestUndeployKeepsObjects(t *testing.T) {
	f := newFixture(t)
	manifests := documents(forAllNamespaces("home"), backups, vaults, definition("Unused", "Cluster", "v1"))
	f.mustMake("deploy", manifests)
	f.awaitCRDs()
	f.send("create", custom("Backup", "v1", "name: nightly, namespace: default"), custom("Vault", "v1", "name: main"))
	const everything = "get crd,backups,vaults,clusterroles,serviceaccounts --all-namespaces --output=name"
	before := f.kubectl(everything)

	_, err := f.make("undeploy", manifests)

	wantErrorWith(t, err, "backups.acme.io has default/nightly", "vaults.acme.io has main", "make uninstall", "Nothing was changed")
	expect.Equal(t, "objects", f.kubectl(everything), before)

	f.setBases(backups, vaults)
	f.mustMake("uninstall", manifests)
	for range 2 {
		f.mustMake("undeploy", manifests)
	}
	expect.Equal(t, "CRDs", f.kubectl("get crd --output=name"), "")
	f.wantBindings("after make undeploy", "")
}

// The manifests' own objects do not count, but their namesakes in other namespaces do.
func TestUndeployDeletesItsOwnObjects(t *testing.T) {
	f := newFixture(t)
	f.send("apply --server-side", backups, vaults)
	f.awaitCRDs()

	// kustomize gives a namespace even to the cluster-scoped Vault.
	const settings = "name: settings, namespace: home"
	manifests := documents(forAllNamespaces("home"), backups, vaults, custom("Backup", "v1", settings), custom("Vault", "v1", settings))
	f.mustMake("deploy", manifests)
	namesake := custom("Backup", "v1", "name: settings, namespace: default")
	f.send("create", namesake)

	_, err := f.make("undeploy", manifests)
	wantErrorWith(t, err, "backups.acme.io has default/settings\n")

	f.send("delete", namesake)
	for range 2 {
		f.mustMake("undeploy", manifests)
	}
	expect.Equal(t, "CRDs", f.kubectl("get crd --output=name"), "")
}

// An object that is being deleted does not count. The operator stays until it has released it.
func TestUndeployWaitsForTerminatingObjects(t *testing.T) {
	f := newFixture(t)
	manifests := documents(forAllNamespaces("home"), backups)
	f.mustMake("deploy", manifests)
	f.awaitCRDs()
	f.send("create", custom("Backup", "v1", "name: held, namespace: default, finalizers: [acme.io/test]"))
	f.kubectl("delete backup held --wait=false")

	undeployed := make(chan error, 1)
	go func() {
		_, err := f.make("undeploy", manifests)
		undeployed <- err
	}()
	f.kubectl("wait --for=condition=Terminating --timeout=2m crd/backups.acme.io")
	f.wantBindings("while the finalizer is there", "*")

	f.kubectl(`patch backup held --type=merge --patch={"metadata":{"finalizers":null}}`)
	expect.ErrorIs(t, "make undeploy", <-undeployed, nil)
	f.wantBindings("at the end", "")
}

// A CRD that cannot be listed may have objects. A conversion webhook that is down is no obstacle.
func TestUndeployKeepsWhatItCannotList(t *testing.T) {
	f := newFixture(t)
	unserved := strings.Replace(backups, "served: true", "served: false", 1)
	converted := definition("Vault", "Cluster", "v1alpha1", "v1") + withWebhook
	f.mustMake("deploy", unserved, converted)
	f.awaitCRDs()
	settings := custom("Vault", "v1alpha1", "name: settings")
	f.send("create", settings)

	_, err := f.make("undeploy", unserved, converted, settings)

	wantErrorWith(t, err, "backups.acme.io cannot be listed", "kubectl delete crd backups.acme.io\n")
	expect.Equal(t, "CRDs", len(strings.Fields(f.kubectl("get crd --output=name"))), 2)
}

// The default CONFIG lacks the Roles of a restricted installation, so it must not half remove one.
func TestUndeployAsksForTheDeployedConfig(t *testing.T) {
	f := newFixture(t)
	restricted := forNamespaces("home", "default")
	f.mustMake("deploy CONFIG=config/namespaces", restricted)
	leave := "delete rolebinding " + bindingName + " --namespace default"

	_, err := f.make("undeploy", forAllNamespaces("home"))

	wantErrorWith(t, err, "installed only for default,", "CONFIG=config/namespaces", "kubectl "+leave, "Nothing was changed")
	f.wantBindings("after the refusal", "default")

	f.mustMake("undeploy CONFIG=config/namespaces", restricted)
	expect.Equal(t, "Roles", f.kubectl("get roles --namespace=default --output=name"), "")

	// A binding that a person has made is no sign of another CONFIG.
	f.send("create", binding("default", "home"))
	f.mustMake("undeploy", forAllNamespaces("home"))
}

// make undeploy also removes the binding of a namespace that has left the list since the last deploy.
// Otherwise, it would serve the next account of that name.
func TestUndeployLeavesNoBinding(t *testing.T) {
	f := newFixture(t)
	f.mustMake("deploy", forNamespaces("home", "default", "home"))

	out := f.mustMake("undeploy", forNamespaces("home", "home"))

	f.wantBindings("after make undeploy", "")
	expect.Contains(t, "output", out, "its Role in the namespace default may remain")
}

// Two operators of one project share their CRDs, so neither may delete them while the other is there.
func TestUndeployKeepsWhatAnotherOperatorShares(t *testing.T) {
	f := newFixture(t)
	f.send("create", namespace("a"), namespace("b"))
	first, second := forNamespaces("first", "a"), forNamespaces("second", "b")
	f.mustMake("deploy", first, backups)
	f.mustMake("deploy", second, backups)
	f.awaitCRDs()
	leave := "delete rolebinding " + bindingName + " --namespace b"

	_, err := f.make("undeploy", second, backups)
	wantErrorWith(t, err, "operator in the namespace first", "kubectl "+leave, "Nothing was changed")

	// The default CONFIG describes neither of them.
	_, err = f.make("undeploy", forAllNamespaces("home"), backups)
	wantErrorWith(t, err, "check CONFIG", "Nothing was changed")
	expect.Equal(t, "CRDs after the refusals", len(strings.Fields(f.kubectl("get crd --output=name"))), 1)

	// Manifests that share nothing can be deleted.
	f.mustMake("undeploy", second)
	f.wantBindings("after the undeploy without CRDs", "a")

	// After the advice, the remaining operator is alone.
	f.mustMake("deploy", second, backups)
	f.kubectl(leave)
	f.mustMake("undeploy", first, backups)
	expect.Equal(t, "CRDs at the end", f.kubectl("get crd --output=name"), "")
}
