// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/mod/module"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
)

func TestUpgradeSaysWhatChanged(t *testing.T) {
	publishWherry(t)
	dir := newProject(t, t.TempDir(), firstRelease)
	goIn(t, dir, "get example.com/unused")
	said := mustUpgrade(t, firstRelease, write(t, filepath.Join(dir, "docs"), files{"notes": ""}), "")
	contains(t, said, "uses Wherry v0.2.0 instead of Wherry v0.1.0.", "too:\n  k8s.io/client-go v0.36.0 => v0.37.0\nThe changelog", "It builds.")
	_, changelog, _ := strings.Cut(said, "The changelog is ")
	changelog, _, _ = strings.Cut(changelog, ".\n")
	contains(t, read(t, filepath.Dir(changelog))[filepath.Base(changelog)], "v0.2.0")
	wantCode(t, dir, "v0.2.0")
	goIn(t, dir, "mod tidy -diff")

	before := read(t, dir)
	contains(t, mustUpgrade(t, firstRelease, dir, ""), "uses Wherry v0.2.0, as before.")
	unchanged(t, dir, before)
}

func TestUpgradeToEachKindOfVersion(t *testing.T) {
	publishWherry(t)
	clone := workingTree(t, "clone", "2026-05-01")
	dir := formerProject(t, t.TempDir(), workingTree(t, "extracted", ""))
	for _, step := range []struct {
		query, want string
		down        bool
	}{
		{"", "clone", false},
		{"main", headOfMain.Version, true},
		{"aaaaaaa", earlyCommit.Version, true},
		{"latest", "v0.2.0", false},
		{"v0.1.0", "v0.1.0", true},
		{"main", headOfMain.Version, false},
		{"", "clone", false},
	} {
		if said := mustUpgrade(t, clone, dir, step.query); strings.Contains(said, "downgrade") != step.down {
			t.Errorf("%+v:\n%s", step, said)
		}
		wantCode(t, dir, step.want)
		goIn(t, dir, "mod tidy -diff")
		goIn(t, dir, "list -m all")
	}
}

func TestOnlyPinGoesDownUnaskedAndSaysSo(t *testing.T) {
	publishWherry(t)
	older, newer := workingTree(t, "older", "2026-02-15"), workingTree(t, "newer", "2026-05-01")
	for _, c := range []struct {
		has, command   origin.Origin
		insist, pinned string
	}{
		{headOfMain, firstRelease, "wherry upgrade v0.2.0", "v0.1.0"},
		{newer, latestRelease, "wherry upgrade v0.2.0", "v0.2.0"},
		{latestRelease, older, "wherry pin", "older"},
		{newer, older, "wherry pin", "older"},
	} {
		dir := newProject(t, t.TempDir(), c.has)
		before := read(t, dir)
		contains(t, mustUpgrade(t, c.command, dir, ""), "Nothing was changed", "To downgrade: "+c.insist)
		unchanged(t, dir, before)
		var said strings.Builder
		must(t, Pin(t.Context(), &said, c.command, dir))
		contains(t, said.String(), "instead of Wherry "+c.has.String(), "This is a downgrade.")
		wantCode(t, dir, c.pinned)
	}
}

func TestGoGetChangesTheCode(t *testing.T) {
	publishWherry(t)
	clone := publishedTree(t, "clone")
	upgraded := func(t *testing.T, dir string, to origin.Origin) string {
		mustUpgrade(t, to, formerProject(t, dir, earlyCommit), to.Version)
		return dir
	}
	for _, from := range []origin.Origin{firstRelease, earlyCommit, clone} {
		for _, write := range []func(*testing.T, string, origin.Origin) string{newProject, upgraded} {
			dir := write(t, t.TempDir(), from)
			goIn(t, dir, "get "+origin.Root+"@v0.2.0")
			wantCode(t, dir, "v0.2.0", origin.Root)
			wantCode(t, dir, cmp.Or(from.Version, "clone"), origin.Test, origin.ControllerRuntime)
			contains(t, mustUpgrade(t, firstRelease, dir, ""), "now uses Wherry v0.2.0 for all Wherry modules.")
			wantCode(t, dir, "v0.2.0")
		}
	}
	for _, from := range []origin.Origin{earlyCommit, clone} {
		for args, want := range map[string]string{origin.Root + "@main " + origin.Test + "@main": headOfMain.Version, origin.Test + "@v0.2.0": "v0.2.0"} {
			dir := newProject(t, t.TempDir(), from)
			goIn(t, dir, "get "+args)
			goIn(t, dir, "mod tidy")
			wantCode(t, dir, want, origin.Root, origin.Test)
		}
	}
}

func TestUpgradeWhileUnpublished(t *testing.T) {
	publish(t)
	dir, clone := formerProject(t, t.TempDir(), workingTree(t, "former", "")), workingTree(t, "clone", "")
	before := read(t, dir)
	contains(t, fmt.Sprint(Upgrade(t.Context(), io.Discard, clone, dir, "latest")), "nothing was changed", "omit VERSION")
	unchanged(t, dir, before)

	// A library of the project requires a version that does not exist.
	write(t, dir, files{
		"api/go.mod": "module example.com/api\ngo 1.26.0\nrequire " + origin.Root + " v0.1.0\n", "api/x.go": "package x",
		"api.go": `package main; import _ "example.com/api"`,
	})
	goIn(t, dir, "mod edit -replace example.com/api=./api")
	mustUpgrade(t, clone, dir, "")
	wantCode(t, dir, "clone")
	goIn(t, dir, "mod tidy -diff")
}

func TestFailedUpgradeChangesNothing(t *testing.T) {
	proxy := publishWherry(t)
	serve(t, proxy, module.Version{Path: "example.com/modern", Version: "v1.0.0"}, time.Time{}, files{
		"go.mod": "module example.com/modern\ngo 1.26.0\nrequire " + origin.Root + " v0.2.0\n", "x.go": "package x",
	})
	must(t, os.Remove(filepath.Join(versionsDir(t, proxy, origin.Test), headOfMain.Version+".zip")))
	for _, c := range []struct{ query, imports, want string }{
		{"v0.9.0", "fmt", "VERSION is a published release"},
		{"../project", "fmt", "VERSION is a published release"},
		{"main", "fmt", "download " + origin.Test},
		{"", "example.com/nowhere", "go mod tidy"},
		{"v0.1.0", "example.com/modern", "requires Wherry v0.2.0"},
	} {
		dir := newProject(t, t.TempDir(), earlyCommit)
		goIn(t, dir, "mod vendor")
		before := read(t, write(t, dir, files{"x.go": fmt.Sprintf("package main; import _ %q", c.imports)}))
		contains(t, fmt.Sprint(Upgrade(t.Context(), io.Discard, firstRelease, dir, c.query)), "nothing was changed", c.want)
		unchanged(t, dir, before)
	}
	contains(t, fmt.Sprint(Upgrade(t.Context(), io.Discard, firstRelease, t.TempDir(), "")), "not inside a Go module")
}

func TestUpgradeThatDoesNotCompile(t *testing.T) {
	publishWherry(t)
	dir := newProject(t, write(t, t.TempDir(), files{"stale.go": `package main; import _ "example.com/stale"`}), firstRelease)
	var said strings.Builder
	contains(t, fmt.Sprint(Upgrade(t.Context(), &said, firstRelease, dir, "")), "does not build yet", "To go back: ")
	contains(t, said.String(), "undefined: c.V36", "go get example.com/stale@latest")
	wantCode(t, dir, "v0.2.0")
}

func TestUpgradeOfVendor(t *testing.T) {
	publishWherry(t)
	dir, clone := newProject(t, t.TempDir(), firstRelease), workingTree(t, "clone", "")
	goIn(t, dir, "mod vendor")
	if said := mustUpgrade(t, clone, dir, ""); strings.Contains(said, "It is kept") {
		t.Error(said)
	}
	wantCode(t, dir, "clone")

	// After git pull, go.mod stays the same.
	fillTree(t, clone.Checkout, "pulled")
	_, aside, _ := strings.Cut(mustUpgrade(t, clone, write(t, dir, files{"vendor/k8s.io/client-go/x.go": "package x // patched"}), ""), "It is kept as ")
	aside, _, _ = strings.Cut(aside, ".\n")
	contains(t, read(t, aside)["k8s.io/client-go/x.go"], "patched")
	wantCode(t, dir, "pulled")
}

func TestUpgradeOfWorkspace(t *testing.T) {
	publish(t)
	top, former, clone := t.TempDir(), workingTree(t, "former", ""), workingTree(t, "clone", "")
	dir, other := formerProject(t, filepath.Join(top, "one"), former), formerProject(t, filepath.Join(top, "other"), former)
	goIn(t, top, "work init one other")
	goIn(t, top, "work vendor")

	broken := files{"main.go": "package main; import _ \"example.com/nowhere\""}
	before := read(t, filepath.Dir(write(t, dir, broken)))
	contains(t, fmt.Sprint(Upgrade(t.Context(), io.Discard, clone, dir, "")), "nothing was changed")
	unchanged(t, top, before)

	contains(t, mustUpgrade(t, clone, write(t, dir, files{"main.go": importsAll}), ""), other+" is in the same workspace", "It builds.")
	wantCode(t, dir, "clone")
	must(t, os.RemoveAll(filepath.Join(top, "vendor")))
	goIn(t, top, "work edit -replace "+origin.Root+"="+former.Checkout)
	contains(t, mustUpgrade(t, clone, dir, ""), "this line makes the workspace use "+former.Checkout)
	must(t, os.Remove(filepath.Join(top, "go.work")))
	wantCode(t, other, "clone")
}

func TestUndoAfterUpgrade(t *testing.T) {
	publishWherry(t)
	former, clone := workingTree(t, "former", ""), workingTree(t, "clone", "")
	for _, first := range []bool{false, true} {
		dir := operator(t, t.TempDir())
		before := read(t, dir)
		if first {
			firstMigrate(t, former.Checkout, dir)
			goIn(t, dir, "mod tidy")
		} else {
			run(t, former, dir)
		}
		for _, step := range []struct{ query, want string }{{"v0.2.0", "v0.2.0"}, {"", "clone"}, {"main", headOfMain.Version}} {
			mustUpgrade(t, clone, dir, step.query)
			wantCode(t, dir, step.want, origin.Root, origin.ControllerRuntime)
		}
		undo(t, dir)
		unchanged(t, dir, before)
	}
}
