// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build unix

package ship_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// Helm takes an installation over as docs/shipping.md describes. Until helm uninstall, no target
// changes the release. Afterwards, the CRDs that it has kept block nobody.
func TestHandOverToHelmAndBack(t *testing.T) {
	f := newFixture(t)
	operator := documents(forAllNamespaces("home"), deployment("home"))
	f.setBases(backups)
	f.mustMake("chart IMG=backup:1", operator, backups)
	f.mustMake("deploy IMG=backup:1", operator, backups)
	f.awaitCRDs()
	f.send("create", custom("Backup", "v1", "name: nightly, namespace: default"))

	takeOver := "install backup dist/chart --namespace=home --create-namespace --take-ownership"
	if !isHelm3(t) {
		takeOver += " --server-side=false"
	}
	f.helm(takeOver)
	f.helm("upgrade backup dist/chart --namespace=home")

	changed := definition("Backup", "Namespaced", "v1", "v2")
	f.setBases(changed)
	before := f.snapshot()
	for _, target := range []string{"deploy IMG=backup:2", "undeploy", "install", "uninstall undeploy"} {
		_, err := f.make(target, operator, changed)
		wantErrorWith(t, err, "belongs to the Helm release home/backup", "Nothing was changed")
	}
	expect.Equal(t, "objects after the refusals", f.snapshot(), before)

	f.helm("uninstall backup --namespace=home --keep-history")
	f.mustMake("install", changed)
	f.kubectl("delete secrets --namespace=home --selector=owner=helm") // as without --keep-history
	f.mustMake("deploy IMG=backup:2", operator, changed)
	f.wantImage("after the way back", "backup:2")
	f.kubectl("get backups.v1.acme.io nightly")

	f.mustMake("uninstall undeploy", operator, changed)
	expect.Equal(t, "CRDs at the end", f.kubectl("get crd --output=name"), "")
}

// The objects of GitOps tools stay as they are, until the user follows the advice in the error.
func TestObjectsOfGitOpsTools(t *testing.T) {
	f := newFixture(t)
	f.setBases(backups)
	f.send("create", namespace("home"))
	operator := documents(forAllNamespaces("home"), backups)

	for _, tc := range []struct{ metadata, manager, owner string }{
		{`annotations: {argocd.argoproj.io/tracking-id: "shop:/Any:home/any"}`, "any", "Argo CD application shop:"},
		{"labels: {app.kubernetes.io/instance: shop}", "argocd-controller", "Argo CD application shop:"},
		{"labels: {kustomize.toolkit.fluxcd.io/name: shop}", "kustomize-controller", "Flux Kustomization shop:"},
	} {
		f.send("create --field-manager="+tc.manager, withMetadata(tc.metadata, account("home"), role(""), binding("", "home")))
		before := f.snapshot()

		var err error
		for _, target := range []string{"deploy", "uninstall", "undeploy"} {
			_, err = f.make(target, operator)
			wantErrorWith(t, err, "belongs to the "+tc.owner, "Nothing was changed")
		}
		expect.Equal(t, "objects with "+tc.metadata, f.snapshot(), before)

		f.followAdvice(err)
		f.mustMake("undeploy", operator)
		f.wantBindings("after the advice", "")
	}
}

// None of these is another tool's installation.
func TestDeployOverWhatNoToolManages(t *testing.T) {
	f := newFixture(t)
	operator := documents(forAllNamespaces("home"), deployment("home"), backups)

	// The plain installer, applied in either way.
	f.mustMake("build-installer IMG=backup:1", operator)
	f.kubectl("apply --filename=dist/install.yaml")
	f.mustMake("deploy IMG=backup:2", operator)
	f.kubectl("apply --server-side --force-conflicts --filename=dist/install.yaml")
	f.mustMake("deploy IMG=backup:3", operator)
	f.wantImage("over the installer", "backup:3")

	// A namespace of Flux, a common label without Argo CD, and a mark that the manifests set themselves.
	f.kubectl("label namespace home kustomize.toolkit.fluxcd.io/name=tenants")
	f.kubectl("label clusterrole manager-role app.kubernetes.io/instance=shop")
	forAdoption := withMetadata("annotations: {meta.helm.sh/release-name: later, meta.helm.sh/release-namespace: home}", account("default"))
	for range 2 {
		f.mustMake("deploy IMG=backup:4", operator, forAdoption)
	}
	f.wantImage("in a namespace of Flux", "backup:4")

	f.kubectl("annotate namespace home wherry.dev/created-by=operator")
	out := f.mustMake("undeploy", operator, forAdoption)
	expect.Contains(t, "output", out, "was not deleted, because it belongs to the Flux Kustomization tenants")
	f.wantBindings("after make undeploy", "")
}

// Another tool's CRD is used if it is the same as ours, and is never changed or deleted.
func TestCRDOfAnotherTool(t *testing.T) {
	f := newFixture(t)
	f.send("apply --server-side --field-manager=flux", withMetadata("labels: {kustomize.toolkit.fluxcd.io/name: crds}", backups))
	f.awaitCRDs()
	f.send("create", custom("Backup", "v1", "name: theirs, namespace: default"))
	const revision = "get crd backups.acme.io --output=jsonpath={.metadata.resourceVersion}"
	before := f.kubectl(revision)
	operator := documents(forAllNamespaces("home"), vaults, custom("Backup", "v1", "name: ours, namespace: default"))

	changed := strings.Replace(backups, "type: string", "type: integer", 1)
	f.setBases(changed, vaults)
	for _, target := range []string{"install", "deploy"} {
		_, err := f.make(target, operator, changed)
		wantErrorWith(t, err, "belongs to the Flux Kustomization crds, and differs", "Nothing was changed")
	}

	f.setBases(backups, vaults)
	out := f.mustMake("install deploy", operator, backups)
	expect.Contains(t, "output", out, "Using the CRD backups.acme.io of the Flux Kustomization crds")
	f.wantBindings("after make deploy", "*")

	out = f.mustMake("uninstall undeploy", operator, backups)
	expect.Contains(t, "output", out, "The CRD backups.acme.io and its objects stay")
	whileRunning, _, _ := strings.Cut(out, `serviceaccount "manager" deleted`)
	expect.Contains(t, "deletions while the operator can remove finalizers", whileRunning, `"ours" deleted`)
	expect.Equal(t, "what is left", f.kubectl("get crd,backups --output=jsonpath={.items[*].metadata.name}"), "backups.acme.io theirs")
	expect.Equal(t, "revision of the CRD", f.kubectl(revision), before)
	f.wantBindings("after make undeploy", "")
}

// Flux may record a release in another namespace than it installs into, so the release's CRD must not
// pass for one that helm uninstall has left.
func TestCRDOfAHelmReleaseOfFlux(t *testing.T) {
	f := newFixture(t)
	f.setBases(backups)
	f.send("create", withMetadata("labels: {helm.toolkit.fluxcd.io/name: crds}, annotations: "+
		"{meta.helm.sh/release-name: crds, meta.helm.sh/release-namespace: default, helm.sh/resource-policy: keep}", backups))

	out := f.mustMake("uninstall", backups)

	expect.Contains(t, "output", out, "belongs to the Flux HelmRelease crds")
	f.kubectl("get crd backups.acme.io")
}

// Argo CD and OLM do not put the name of an owner on a CRD, but it is theirs all the same, until the
// user follows the advice in the error.
func TestCRDThatNamesNoOwner(t *testing.T) {
	f := newFixture(t)
	f.setBases(definition("Backup", "Namespaced", "v1", "v2"))

	for _, tc := range []struct{ manifest, manager, owner string }{
		{backups, "argocd-controller", "Argo CD"},
		{withMetadata(`labels: {olm.managed: "true"}`, backups), "catalog", "OLM"},
	} {
		f.send("create --field-manager="+tc.manager, tc.manifest)

		out := f.mustMake("uninstall", backups)
		expect.Contains(t, "output", out, "stay, because it belongs to "+tc.owner+".")
		_, err := f.make("install", backups)
		wantErrorWith(t, err, "belongs to "+tc.owner+", and differs", "Nothing was changed")

		f.followAdvice(err)
		f.mustMake("install uninstall", backups)
		expect.Equal(t, "CRDs after the advice for "+tc.owner, f.kubectl("get crd --output=name"), "")
	}
}

// Argo CD's objects are recognized even if the manifests set the label by which it tracks them. The
// advice holds although each deploy sets that label again.
func TestArgoCDWithItsLabelInTheManifests(t *testing.T) {
	f := newFixture(t)
	operator := withMetadata("labels: {app.kubernetes.io/instance: backup}", account("default"), role(""))
	f.send("create --field-manager=argocd-controller", operator)

	_, err := f.make("undeploy", operator)
	wantErrorWith(t, err, "belongs to the Argo CD application backup", "Nothing was changed")

	f.followAdvice(err)
	f.mustMake("deploy undeploy", operator)
}

// make uninstall deletes nothing that another installation needs, even if CONFIG has no CRDs.
func TestUninstallBesideAnotherInstallation(t *testing.T) {
	f := newFixture(t)
	f.setBases(backups)
	f.send("create", namespace("a"), namespace("b"))
	first, second := forNamespaces("first", "a"), forNamespaces("second", "b")
	f.mustMake("deploy", first, backups)
	f.mustMake("deploy", second)
	f.awaitCRDs()
	f.send("create", custom("Backup", "v1", "name: nightly, namespace: a"))
	before := f.snapshot()

	for _, manifests := range []string{documents(second, backups), second, forAllNamespaces("home")} {
		_, err := f.make("uninstall undeploy", manifests)
		wantErrorWith(t, err, "operator in the namespace first", "Nothing was changed")
	}
	expect.Equal(t, "objects after the refusals", f.snapshot(), before)

	f.mustMake("undeploy", second)
	f.mustMake("uninstall undeploy", first, backups)
	expect.Equal(t, "CRDs once the operator was alone", f.kubectl("get crd --output=name"), "")
}

// An operator with other names keeps the CRDs. One that only looks like it, or only reads our kind,
// is no obstacle.
func TestNeighbourWithOtherNames(t *testing.T) {
	f := newFixture(t)
	f.setBases(backups)
	operator := documents(forAllNamespaces("home"), backups)
	f.mustMake("deploy", operator)
	neighbour := func(name, home, resource, verb string) string {
		return strings.NewReplacer(bindingName, name, "name: manager-role", "name: "+name, "name: manager,", "name: "+name+",",
			`[""]`, "[acme.io]", "[secrets]", "["+resource+"]", "[get]", "["+verb+"]",
		).Replace(documents(account(home), role(""), binding("", home)))
	}

	for _, other := range []string{
		neighbour("team-operator-manager-rolebinding", "default", "backups", "get"),
		neighbour("operator-manager-rolebinding-v2", "home", "backups", "get"),
		neighbour("renamed-manager-rolebinding", "default", "backups/status", "patch"),
	} {
		f.send("create", other)
		for _, target := range []string{"undeploy", "uninstall"} {
			_, err := f.make(target, operator)
			wantErrorWith(t, err, "needs the same CRDs", "Nothing was changed")
		}
		f.kubectl("get crd backups.acme.io")
		f.send("delete", other)
	}

	f.send("create",
		neighbour("db-operator-manager-rolebinding", "default", "databases/status", "patch"),
		neighbour("reports-manager-rolebinding", "default", "backups, backups/status", "get"),
		neighbour("gone-operator-manager-rolebinding", "default", "backups/status", "patch"))
	f.kubectl("delete serviceaccount gone-operator-manager-rolebinding")
	f.mustMake("undeploy", operator)
	expect.Equal(t, "CRDs at the end", f.kubectl("get crd --output=name"), "")
}

// withMetadata adds fields to the metadata of each manifest.
func withMetadata(fields string, manifests ...string) string {
	return strings.ReplaceAll(documents(manifests...), "\nmetadata: {", "\nmetadata: {"+fields+", ")
}

// setBases writes the CRDs of make install and make uninstall.
func (f fixture) setBases(definitions ...string) {
	f.t.Helper()
	writeFile(f.t, filepath.Join(f.dir, "config/crd/bases/all.yaml"), documents(definitions...))
}

func (f fixture) helm(args string) {
	f.t.Helper()
	_, err := runIn(f.t, f.dir, f.env, append([]string{"helm"}, strings.Fields(args)...)...)
	harness.Must(f.t, err)
}

// snapshot returns the names and revisions of the objects that a target could change.
func (f fixture) snapshot() string {
	f.t.Helper()
	const columns = " --all-namespaces --output=custom-columns=NAME:metadata.name,REVISION:metadata.resourceVersion"
	return f.kubectl("get crd,deployments,rolebindings"+columns) +
		f.kubectl("get serviceaccounts --field-selector=metadata.name=manager"+columns) +
		f.kubectl("get clusterrole/manager-role clusterrolebinding/"+bindingName+" --ignore-not-found --output=yaml")
}

// followAdvice runs the indented kubectl commands in an error.
func (f fixture) followAdvice(err error) {
	f.t.Helper()
	for line := range strings.Lines(fmt.Sprint(err)) {
		if strings.HasPrefix(line, "  kubectl ") {
			_, err := runIn(f.t, f.dir, f.env, "sh", "-c", line)
			harness.Must(f.t, err)
		}
	}
}
