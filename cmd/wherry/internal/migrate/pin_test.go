// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/mod/module"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
)

// service writes a module that has neither Wherry nor controller-runtime, with an old Go and an old Kubernetes.
func service(t *testing.T, dir string) string {
	t.Helper()
	write(t, dir, files{
		"go.mod":  "module example.com/" + filepath.Base(dir) + "\ngo 1.24.0\nrequire k8s.io/component-helpers v0.36.0\n",
		"main.go": `package main; import _ "k8s.io/component-helpers"; func main() {}`,
	})
	goIn(t, dir, "mod tidy")
	return dir
}

func mustPin(t *testing.T, to origin.Origin, dir string) string {
	t.Helper()
	var said strings.Builder
	err := Pin(t.Context(), &said, to, dir)
	if err != nil {
		t.Fatalf("%v\n%s", err, &said)
	}
	return said.String()
}

func importing(path string) files {
	return files{filepath.Base(path) + "_import.go": fmt.Sprintf("package main; import _ %q", path)}
}

func TestPinAddsWherry(t *testing.T) {
	proxy := publishWherry(t)
	serve(t, proxy, module.Version{Path: "example.com/flux", Version: "v1.0.0"}, time.Time{}, files{
		"go.mod": "module example.com/flux\ngo 1.24.0\nrequire " + origin.ControllerRuntime + " v0.24.1\n",
		"x.go":   `package x; import _ "` + origin.ControllerRuntime + `"`,
	})
	for want, to := range map[string]origin.Origin{
		"clone": workingTree(t, "clone", ""), earlyCommit.Version: earlyCommit, latestRelease.Version: latestRelease,
	} {
		for _, tidyFirst := range []bool{false, true} {
			dir := write(t, service(t, t.TempDir()), files{"Dockerfile": "FROM golang:1.24\n"})
			contains(t, mustPin(t, to, dir), "uses Wherry "+to.String(), "go 1.24.0 => 1.26.0", "component-helpers v0.36.0 => v0.37.0",
				"It builds.", "then run go mod tidy.", "Dockerfile:1: Go 1.24 is too old")
			goIn(t, dir, "list -mod=readonly -m all")
			pinned := read(t, dir)
			if len(pinned) != 4 {
				t.Errorf("there are more files than go.mod, go.sum and the user's: %q", pinned)
			}
			contains(t, mustPin(t, to, dir), "as before")
			unchanged(t, dir, pinned)

			if tidyFirst {
				goIn(t, dir, "mod tidy")
			}
			goIn(t, write(t, dir, importing(origin.Root)), "mod tidy")
			wantCode(t, dir, want, origin.Root)
			goIn(t, dir, "get example.com/flux")
			goIn(t, write(t, dir, importing("example.com/flux")), "mod tidy")
			wantCode(t, dir, want, origin.Root, origin.ControllerRuntime)
		}
	}
}

func TestPinOfOtherModules(t *testing.T) {
	publishWherry(t)
	clone := workingTree(t, "clone", "")
	for name, has := range map[string]files{
		"no code":       {"go.mod": "module example.com/x\ngo 1.26.0\n"},
		"no go line":    {"go.mod": "module example.com/x\n", "x.go": "package main"},
		"Go 1.13":       {"go.mod": "module example.com/x\ngo 1.13\n", "x.go": "package main"},
		"imports first": {"go.mod": "module example.com/x\ngo 1.26.0\n", "x.go": importsAll},
	} {
		t.Run(name, func(t *testing.T) {
			dir := write(t, t.TempDir(), has)
			contains(t, mustPin(t, clone, dir), "It builds.")
			goIn(t, write(t, dir, files{"x.go": importsAll}), "mod tidy")
			wantCode(t, dir, "clone")
		})
	}
}

func TestPinRaisesNothingForTheTestsOfWherry(t *testing.T) {
	publishWherry(t)
	clone, dir := workingTree(t, "clone", ""), service(t, t.TempDir())
	goIn(t, filepath.Join(clone.Checkout, "test"), "mod edit -require example.com/lib@v1.2.0")
	goIn(t, write(t, dir, importing("example.com/lib")), "get example.com/lib@v1.0.0")
	mustPin(t, clone, dir)
	mustUpgrade(t, clone, dir, "")
	contains(t, goIn(t, dir, "list -m example.com/lib"), "v1.0.0")
}

func TestUpgradeAfterPin(t *testing.T) {
	publishWherry(t)
	dir := service(t, t.TempDir())
	mustPin(t, firstRelease, dir)
	goIn(t, write(t, dir, importing(origin.Root)), "mod tidy")
	wantCode(t, dir, firstRelease.Version, origin.Root)
	contains(t, mustUpgrade(t, firstRelease, dir, ""), "uses Wherry v0.2.0 instead of Wherry v0.1.0.", "It builds.")
	goIn(t, dir, "mod tidy -diff")
	goIn(t, write(t, dir, files{"main.go": importsAll}), "mod tidy")
	wantCode(t, dir, latestRelease.Version)
}

func TestPinOfVendor(t *testing.T) {
	publishWherry(t)
	dir := service(t, t.TempDir())
	goIn(t, dir, "mod vendor")
	contains(t, mustPin(t, workingTree(t, "clone", ""), dir), "then run go mod tidy and go mod vendor.")
	goIn(t, dir, "list -mod=vendor -export")
	goIn(t, write(t, dir, importing(origin.Root)), "mod tidy")
	goIn(t, dir, "mod vendor")
	wantCode(t, dir, "clone", origin.Root)
}

func TestPinInWorkspace(t *testing.T) {
	publishWherry(t)
	top, clone := t.TempDir(), workingTree(t, "clone", "")
	one, other := service(t, filepath.Join(top, "one")), service(t, filepath.Join(top, "other"))
	goIn(t, top, "work init one other")
	contains(t, mustPin(t, clone, one), "It builds.", "all modules in go.work must use the same Kubernetes")

	before := read(t, top)
	contains(t, fmt.Sprint(Pin(t.Context(), io.Discard, latestRelease, other)), "nothing was changed", "first run wherry pin "+one)
	unchanged(t, top, before)

	mustPin(t, clone, other)
	goIn(t, write(t, other, importing(origin.Root)), "mod tidy")
	wantCode(t, other, "clone", origin.Root)
}

func TestPinMigratesAnOperator(t *testing.T) {
	publish(t)
	dir := operator(t, t.TempDir())
	before := read(t, dir)
	contains(t, mustPin(t, checkout(t, t.TempDir()), dir), "instead of controller-runtime v0.24.1", "It builds.")
	undo(t, dir)
	unchanged(t, dir, before)
}

func TestFailedPinChangesNothing(t *testing.T) {
	publishWherry(t)
	clone := workingTree(t, "clone", "")
	for want, extra := range map[string]files{
		"nothing was changed: go mod tidy": importing("example.com/nowhere"),
		"go.work:3 replaces controller":    {"go.work": "go 1.24.0\nuse .\nreplace " + origin.ControllerRuntime + " => ../fork\n"},
		"one of Wherry's own modules":      {"go.mod": "module " + origin.Root},
	} {
		dir := write(t, service(t, t.TempDir()), extra)
		before := read(t, dir)
		contains(t, fmt.Sprint(Pin(t.Context(), io.Discard, clone, dir)), want)
		unchanged(t, dir, before)
	}
}

func TestPinThatDoesNotCompile(t *testing.T) {
	publishWherry(t)
	dir := service(t, t.TempDir())
	goIn(t, write(t, dir, importing("example.com/stale")), "mod tidy")
	var said strings.Builder
	contains(t, fmt.Sprint(Pin(t.Context(), &said, latestRelease, dir)), "does not build yet", "restore go.mod and go.sum")
	contains(t, said.String(), "undefined: c.V36", "go get example.com/stale@latest")
}
