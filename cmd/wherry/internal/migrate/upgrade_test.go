// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"cmp"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
)

// The proxy has four versions of Wherry, oldest first: firstRelease (v0.1.0), earlyCommit (aaaaaaa),
// latestRelease (v0.2.0) and headOfMain. The Origin that Upgrade takes is what the command was built
// from. With noVersion, the target is the command's clone, or else the latest release.

// An upgrade reports the new versions and the changelog. A second upgrade changes nothing.
func TestUpgradeSaysWhatChanged(t *testing.T) {
	setUpProxyWithWherry(t)
	dir := newProject(t, t.TempDir(), firstRelease)
	runGo(t, dir, "get example.com/unused") // must be tidied away without being reported
	subdir := writeFiles(t, filepath.Join(dir, "docs"), files{"notes": ""})

	output := mustUpgrade(t, firstRelease, subdir, noVersion)

	wantContains(t, output,
		"uses Wherry v0.2.0 instead of Wherry v0.1.0.",
		"too:\n  k8s.io/client-go v0.36.0 => v0.37.0\nThe changelog", // the only other change
		"It builds.")
	changelog, err := os.ReadFile(pathAfter(output, "The changelog is "))
	must(t, err)
	wantContains(t, string(changelog), "v0.2.0")
	wantBuiltFrom(t, dir, "v0.2.0")
	wantTidy(t, dir)

	upgraded := readFiles(t, dir)
	output = mustUpgrade(t, firstRelease, dir, noVersion)
	wantContains(t, output, "uses Wherry v0.2.0, as before.")
	wantUnchanged(t, dir, upgraded)
}

// One project moves between a clone, commits and releases. A step back in time is called a downgrade.
func TestUpgradeToEachKindOfVersion(t *testing.T) {
	setUpProxyWithWherry(t)
	clone := newGitClone(t, "clone", afterHeadOfMain)
	dir := newLegacyProject(t, t.TempDir(), newClone(t, "extracted"))
	steps := []struct {
		query, wantSource string
		wantDowngrade     bool
	}{
		{query: noVersion, wantSource: "clone"},
		{query: "main", wantSource: headOfMain.Version, wantDowngrade: true},
		{query: "aaaaaaa", wantSource: earlyCommit.Version, wantDowngrade: true},
		{query: "latest", wantSource: "v0.2.0"},
		{query: "v0.1.0", wantSource: "v0.1.0", wantDowngrade: true},
		{query: "main", wantSource: headOfMain.Version},
		{query: noVersion, wantSource: "clone"},
	}
	for _, step := range steps {
		output := mustUpgrade(t, clone, dir, step.query)

		if got := strings.Contains(output, "downgrade"); got != step.wantDowngrade {
			t.Errorf("upgrade %q: downgrade = %t, want %t:\n%s", step.query, got, step.wantDowngrade, output)
		}
		wantBuiltFrom(t, dir, step.wantSource)
		wantTidy(t, dir)
		runGo(t, dir, "list -m all") // fails if a required version does not exist
	}
}

// Without a version, Upgrade never downgrades, but says how to. Pin does downgrade, with a warning.
func TestOnlyPinGoesDownUnaskedAndSaysSo(t *testing.T) {
	setUpProxyWithWherry(t)
	older := newGitClone(t, "older", beforeLatestRelease)
	newer := newGitClone(t, "newer", afterHeadOfMain)
	tests := map[string]struct {
		project, command       origin.Origin
		wantAdvice, wantPinned string
	}{
		"commit to release": {project: headOfMain, command: firstRelease, wantAdvice: "upgrade v0.2.0", wantPinned: "v0.1.0"},
		"clone to release":  {project: newer, command: latestRelease, wantAdvice: "upgrade v0.2.0", wantPinned: "v0.2.0"},
		"release to clone":  {project: latestRelease, command: older, wantAdvice: "pin", wantPinned: "older"},
		"clone to clone":    {project: newer, command: older, wantAdvice: "pin", wantPinned: "older"},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			dir := newProject(t, t.TempDir(), tc.project)
			before := readFiles(t, dir)

			output := mustUpgrade(t, tc.command, dir, noVersion)
			wantContains(t, output, "Nothing was changed", "To downgrade: wherry "+tc.wantAdvice)
			wantUnchanged(t, dir, before)

			output = mustPin(t, tc.command, dir)
			wantContains(t, output, "instead of Wherry "+tc.project.String(), "This is a downgrade.")
			wantBuiltFrom(t, dir, tc.wantPinned)
		})
	}
}

// The replace directives for a published Wherry must not silently override "go get".
func TestGoGetChangesTheCode(t *testing.T) {
	setUpProxyWithWherry(t)
	clone := newPublishedClone(t, "clone")

	for _, from := range []origin.Origin{firstRelease, earlyCommit, clone} {
		label := cmp.Or(from.Version, "clone")
		t.Run("root module alone from "+label, func(t *testing.T) {
			fresh := newProject(t, t.TempDir(), from)
			upgraded := newLegacyProject(t, t.TempDir(), earlyCommit)
			mustUpgrade(t, from, upgraded, from.Version)

			for _, dir := range []string{fresh, upgraded} {
				runGo(t, dir, "get "+origin.Root+"@v0.2.0")
				wantBuiltFrom(t, dir, "v0.2.0", origin.Root)
				wantBuiltFrom(t, dir, label, origin.Test, origin.ControllerRuntime)

				// An upgrade moves the other two modules.
				output := mustUpgrade(t, firstRelease, dir, noVersion)
				wantContains(t, output, "now uses Wherry v0.2.0 for all Wherry modules.")
				wantBuiltFrom(t, dir, "v0.2.0")
			}
		})
	}

	for _, from := range []origin.Origin{earlyCommit, clone} {
		t.Run("root and test modules from "+cmp.Or(from.Version, "clone"), func(t *testing.T) {
			for _, tc := range []struct{ goGet, wantSource string }{
				{goGet: origin.Root + "@main " + origin.Test + "@main", wantSource: headOfMain.Version},
				{goGet: origin.Test + "@v0.2.0", wantSource: "v0.2.0"}, // requires the root module
			} {
				dir := newProject(t, t.TempDir(), from)

				runGo(t, dir, "get "+tc.goGet)
				runGo(t, dir, "mod tidy")

				wantBuiltFrom(t, dir, tc.wantSource, origin.Root, origin.Test)
			}
		})
	}
}

// If the proxy has no Wherry, only an upgrade to the command's clone works.
func TestUpgradeWhileUnpublished(t *testing.T) {
	setUpProxy(t)
	dir := newLegacyProject(t, t.TempDir(), newClone(t, "former"))
	clone := newClone(t, "clone")
	before := readFiles(t, dir)

	err := Upgrade(t.Context(), io.Discard, clone, dir, "latest")
	wantErrorContains(t, err, "nothing was changed", "omit VERSION")
	wantUnchanged(t, dir, before)

	// It works even if a library of the project requires a version that does not exist.
	writeFiles(t, dir, files{
		"api/go.mod": "module example.com/api\ngo 1.26.0\nrequire " + origin.Root + " v0.1.0\n",
		"api/x.go":   "package x",
		"api.go":     `package main; import _ "example.com/api"`,
	})
	runGo(t, dir, "mod edit -replace example.com/api=./api")
	mustUpgrade(t, clone, dir, noVersion)
	wantBuiltFrom(t, dir, "clone")
	wantTidy(t, dir)
}

func TestFailedUpgradeChangesNothing(t *testing.T) {
	proxy := setUpProxyWithWherry(t)
	addToProxy(t, proxy, "example.com/modern@v1.0.0", files{
		"go.mod": "module example.com/modern\ngo 1.26.0\nrequire " + origin.Root + " v0.2.0\n",
		"x.go":   "package x",
	})
	// Break the download of main.
	must(t, os.Remove(filepath.Join(versionsDir(t, proxy, origin.Test), headOfMain.Version+".zip")))

	tests := map[string]struct{ query, imports, wantErr string }{
		"unknown version": {query: "v0.9.0", imports: "fmt", wantErr: "VERSION is a published release"},
		"path as version": {query: "../project", imports: "fmt", wantErr: "VERSION is a published release"},
		"failed download": {query: "main", imports: "fmt", wantErr: "download " + origin.Test},
		"unknown import":  {query: noVersion, imports: "example.com/nowhere", wantErr: "go mod tidy"},
		"newer library":   {query: "v0.1.0", imports: "example.com/modern", wantErr: "requires Wherry v0.2.0"},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			dir := newProject(t, t.TempDir(), earlyCommit)
			runGo(t, dir, "mod vendor")
			writeFiles(t, dir, fileImporting(tc.imports))
			before := readFiles(t, dir)

			err := Upgrade(t.Context(), io.Discard, firstRelease, dir, tc.query)

			wantErrorContains(t, err, "nothing was changed", tc.wantErr)
			wantUnchanged(t, dir, before)
		})
	}

	t.Run("no module", func(t *testing.T) {
		err := Upgrade(t.Context(), io.Discard, firstRelease, t.TempDir(), noVersion)
		wantErrorContains(t, err, "not inside a Go module")
	})
}

// If a library needs the old client-go, the upgrade stays, and the user is told how to go on or back.
func TestUpgradeThatDoesNotCompile(t *testing.T) {
	setUpProxyWithWherry(t)
	dir := t.TempDir()
	writeFiles(t, dir, fileImporting("example.com/stale"))
	newProject(t, dir, firstRelease)

	var output strings.Builder
	err := Upgrade(t.Context(), &output, firstRelease, dir, noVersion)

	wantErrorContains(t, err, "does not build yet", "To go back: ")
	wantContains(t, output.String(), "undefined: c.V36", "go get example.com/stale@latest")
	wantBuiltFrom(t, dir, "v0.2.0")
}

// An upgrade regenerates vendor, and keeps a copy of the old one only if it may have manual edits.
func TestUpgradeOfVendor(t *testing.T) {
	setUpProxyWithWherry(t)
	dir, clone := newProject(t, t.TempDir(), firstRelease), newClone(t, "clone")
	runGo(t, dir, "mod vendor")

	output := mustUpgrade(t, clone, dir, noVersion)
	wantNotContains(t, output, "It is kept")
	wantBuiltFrom(t, dir, "clone")

	// Simulate a git pull, which leaves go.mod the same, and a manual edit.
	writeWherrySource(t, clone.Checkout, "pulled")
	writeFiles(t, dir, files{"vendor/k8s.io/client-go/x.go": "package x // patched"})

	output = mustUpgrade(t, clone, dir, noVersion)
	keptVendor := readFiles(t, pathAfter(output, "It is kept as "))
	wantContains(t, keptVendor["k8s.io/client-go/x.go"], "patched")
	wantBuiltFrom(t, dir, "pulled")
}

// The modules of a workspace are upgraded together or not at all.
func TestUpgradeOfWorkspace(t *testing.T) {
	setUpProxy(t)
	root, former, clone := t.TempDir(), newClone(t, "former"), newClone(t, "clone")
	one := newLegacyProject(t, filepath.Join(root, "one"), former)
	other := newLegacyProject(t, filepath.Join(root, "other"), former)
	runGo(t, root, "work init one other")
	runGo(t, root, "work vendor")

	// A failure in one module leaves both unchanged.
	writeFiles(t, one, files{"main.go": `package main; import _ "example.com/nowhere"`})
	before := readFiles(t, root)
	err := Upgrade(t.Context(), io.Discard, clone, one, noVersion)
	wantErrorContains(t, err, "nothing was changed")
	wantUnchanged(t, root, before)

	// Once that is fixed, the upgrade succeeds.
	writeFiles(t, one, files{"main.go": importsAll})
	output := mustUpgrade(t, clone, one, noVersion)
	wantContains(t, output, other+" is in the same workspace", "It builds.")
	wantBuiltFrom(t, one, "clone")

	// A replace directive in go.work overrides the upgrade, and is reported.
	must(t, os.RemoveAll(filepath.Join(root, "vendor")))
	runGo(t, root, "work edit -replace "+origin.Root+"="+former.Checkout)
	output = mustUpgrade(t, clone, one, noVersion)
	wantContains(t, output, "this line makes the workspace use "+former.Checkout)

	// The other module uses the new clone even without the workspace.
	must(t, os.Remove(filepath.Join(root, "go.work")))
	wantBuiltFrom(t, other, "clone")
}

// The user has to update the vendor directory of another module in the workspace.
func TestUpgradeRemindsOfAnotherModulesVendor(t *testing.T) {
	setUpProxy(t)
	former, clone := newClone(t, "former"), newClone(t, "clone")
	root := t.TempDir()
	operator := newOperator(t, filepath.Join(root, "operator"))
	mustMigrate(t, former, operator)
	other := newLegacyProject(t, filepath.Join(root, "other"), former)
	runGo(t, other, "mod vendor")
	runGo(t, root, "work init operator other")

	output := mustUpgrade(t, clone, operator, noVersion)

	wantCount(t, output, "run `GOWORK=off go -C "+other+" mod vendor`", 1)
}

// A migration can still be undone after upgrades to a release, a clone and a commit.
func TestUndoAfterUpgrade(t *testing.T) {
	setUpProxyWithWherry(t)
	former, clone := newClone(t, "former"), newClone(t, "clone")
	dir := newOperator(t, t.TempDir())
	before := readFiles(t, dir)
	mustMigrate(t, former, dir)

	mustUpgrade(t, clone, dir, "v0.2.0")
	wantBuiltFrom(t, dir, "v0.2.0", origin.Root, origin.ControllerRuntime)
	mustUpgrade(t, clone, dir, noVersion)
	wantBuiltFrom(t, dir, "clone", origin.Root, origin.ControllerRuntime)
	mustUpgrade(t, clone, dir, "main")
	wantBuiltFrom(t, dir, headOfMain.Version, origin.Root, origin.ControllerRuntime)

	mustUndo(t, dir)
	wantUnchanged(t, dir, before)
}
