// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
)

// newPlainModule writes a module with neither Wherry nor controller-runtime. Its Go and Kubernetes
// are older than the Go 1.26 and Kubernetes v0.37 that the fixture's Wherry needs.
func newPlainModule(t *testing.T, dir string) string {
	t.Helper()
	writeFiles(t, dir, files{
		"go.mod":  "module example.com/" + filepath.Base(dir) + "\ngo 1.24.0\nrequire k8s.io/component-helpers v0.36.0\n",
		"main.go": `package main; import _ "k8s.io/component-helpers"; func main() {}`,
	})
	runGo(t, dir, "mod tidy")
	return dir
}

// mustPin runs "wherry pin", which makes a module use the given Wherry, and returns its output.
func mustPin(t *testing.T, to origin.Origin, dir string) string {
	t.Helper()
	var output strings.Builder
	err := Pin(t.Context(), &output, to, dir)
	if err != nil {
		t.Fatalf("%v\n%s", err, &output)
	}
	return output.String()
}

// Pin selects a Wherry before any code imports it. Later imports get that Wherry, even if go mod
// tidy has run in between.
func TestPinAddsWherry(t *testing.T) {
	proxy := setUpProxyWithWherry(t)
	addToProxy(t, proxy, "example.com/flux@v1.0.0", files{
		"go.mod": "module example.com/flux\ngo 1.24.0\nrequire " + origin.ControllerRuntime + " v0.24.1\n",
		"x.go":   `package x; import _ "` + origin.ControllerRuntime + `"`,
	})
	for label, wherry := range map[string]origin.Origin{
		"clone":               newClone(t, "clone"),
		earlyCommit.Version:   earlyCommit,
		latestRelease.Version: latestRelease,
	} {
		for _, tidyFirst := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s tidyFirst=%t", label, tidyFirst), func(t *testing.T) {
				dir := newPlainModule(t, t.TempDir())
				writeFiles(t, dir, files{"Dockerfile": "FROM golang:1.24\n"})

				output := mustPin(t, wherry, dir)

				wantContains(t, output, "uses Wherry "+wherry.String(), "It builds.")
				wantContains(t, output, "go 1.24.0 => 1.26.0", "component-helpers v0.36.0 => v0.37.0")
				wantContains(t, output, "then run go mod tidy.", "Dockerfile:1: Go 1.24 is too old")
				runGo(t, dir, "list -mod=readonly -m all") // fails if go.mod or go.sum is incomplete
				pinned := readFiles(t, dir)
				if len(pinned) != 4 {
					t.Errorf("got %q, want only go.mod, go.sum, main.go and Dockerfile", pinned)
				}

				// A second Pin changes nothing.
				wantContains(t, mustPin(t, wherry, dir), "as before")
				wantUnchanged(t, dir, pinned)

				if tidyFirst {
					runGo(t, dir, "mod tidy")
				}
				importAndTidy(t, dir, origin.Root)
				wantBuiltFrom(t, dir, label, origin.Root)

				// A library that is written for controller-runtime gets Wherry too.
				runGo(t, dir, "get example.com/flux")
				importAndTidy(t, dir, "example.com/flux")
				wantBuiltFrom(t, dir, label, origin.Root, origin.ControllerRuntime)
			})
		}
	}
}

// Pin accepts modules that are empty, very old, or already import Wherry.
func TestPinOfOtherModules(t *testing.T) {
	setUpProxyWithWherry(t)
	clone := newClone(t, "clone")
	for name, project := range map[string]files{
		"no code":       {"go.mod": "module example.com/x\ngo 1.26.0\n"},
		"no go line":    {"go.mod": "module example.com/x\n", "x.go": "package main"},
		"Go 1.13":       {"go.mod": "module example.com/x\ngo 1.13\n", "x.go": "package main"},
		"imports first": {"go.mod": "module example.com/x\ngo 1.26.0\n", "x.go": importsAll},
	} {
		t.Run(name, func(t *testing.T) {
			dir := writeFiles(t, t.TempDir(), project)

			output := mustPin(t, clone, dir)

			wantContains(t, output, "It builds.")
			writeFiles(t, dir, files{"x.go": importsAll})
			runGo(t, dir, "mod tidy")
			wantBuiltFrom(t, dir, "clone")
		})
	}
}

// A project that does not use Wherry's test module is not upgraded to that module's requirements.
func TestPinRaisesNothingForTheTestsOfWherry(t *testing.T) {
	setUpProxyWithWherry(t)
	clone := newClone(t, "clone")
	runGo(t, filepath.Join(clone.Checkout, "test"), "mod edit -require example.com/lib@v1.2.0")
	dir := newPlainModule(t, t.TempDir())
	writeFiles(t, dir, fileImporting("example.com/lib"))
	runGo(t, dir, "get example.com/lib@v1.0.0")

	mustPin(t, clone, dir)
	mustUpgrade(t, clone, dir, noVersion)

	wantContains(t, runGo(t, dir, "list -m example.com/lib"), "v1.0.0")
}

// An upgrade also applies to those modules of Wherry that the project imports only later.
func TestUpgradeAfterPin(t *testing.T) {
	setUpProxyWithWherry(t)
	dir := newPlainModule(t, t.TempDir())
	mustPin(t, firstRelease, dir)
	importAndTidy(t, dir, origin.Root)
	wantBuiltFrom(t, dir, firstRelease.Version, origin.Root)

	output := mustUpgrade(t, firstRelease, dir, noVersion)
	wantContains(t, output, "uses Wherry v0.2.0 instead of Wherry v0.1.0.", "It builds.")
	wantTidy(t, dir)

	writeFiles(t, dir, files{"main.go": importsAll})
	runGo(t, dir, "mod tidy")
	wantBuiltFrom(t, dir, latestRelease.Version)
}

// A vendored module still compiles, and is told to vendor again after its first import of Wherry.
func TestPinOfVendor(t *testing.T) {
	setUpProxyWithWherry(t)
	dir := newPlainModule(t, t.TempDir())
	runGo(t, dir, "mod vendor")

	output := mustPin(t, newClone(t, "clone"), dir)
	wantContains(t, output, "then run go mod tidy and go mod vendor.")
	runGo(t, dir, "list -mod=vendor -export") // compiles from vendor

	importAndTidy(t, dir, origin.Root)
	runGo(t, dir, "mod vendor")
	wantBuiltFrom(t, dir, "clone", origin.Root)
}

// The modules of a workspace can only be pinned to the same Wherry.
func TestPinInWorkspace(t *testing.T) {
	setUpProxyWithWherry(t)
	root, clone := t.TempDir(), newClone(t, "clone")
	one := newPlainModule(t, filepath.Join(root, "one"))
	other := newPlainModule(t, filepath.Join(root, "other"))
	runGo(t, root, "work init one other")

	output := mustPin(t, clone, one)
	wantContains(t, output, "It builds.", "all modules in go.work must use the same Kubernetes")

	before := readFiles(t, root)
	err := Pin(t.Context(), io.Discard, latestRelease, other)
	wantErrorContains(t, err, "nothing was changed", "first run wherry pin "+one)
	wantUnchanged(t, root, before)

	mustPin(t, clone, other)
	importAndTidy(t, other, origin.Root)
	wantBuiltFrom(t, other, "clone", origin.Root)
}

func TestPinMigratesAnOperator(t *testing.T) {
	setUpProxy(t)
	dir := newOperator(t, t.TempDir())
	before := readFiles(t, dir)

	output := mustPin(t, newCheckout(t, t.TempDir()), dir)
	wantContains(t, output, "instead of controller-runtime v0.24.1", "It builds.")

	mustUndo(t, dir)
	wantUnchanged(t, dir, before)
}

func TestFailedPinChangesNothing(t *testing.T) {
	setUpProxyWithWherry(t)
	clone := newClone(t, "clone")
	tests := map[string]struct {
		files   files
		wantErr string
	}{
		"unknown import": {files: fileImporting("example.com/nowhere"), wantErr: "nothing was changed: go mod tidy"},
		"Wherry itself":  {files: files{"go.mod": "module " + origin.Root}, wantErr: "one of Wherry's own modules"},
		"replace in go.work": {
			files:   files{"go.work": "go 1.24.0\nuse .\nreplace " + origin.ControllerRuntime + " => ../fork\n"},
			wantErr: "go.work:3 replaces controller",
		},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			dir := newPlainModule(t, t.TempDir())
			writeFiles(t, dir, tc.files)
			before := readFiles(t, dir)

			err := Pin(t.Context(), io.Discard, clone, dir)

			wantErrorContains(t, err, tc.wantErr)
			wantUnchanged(t, dir, before)
		})
	}
}

// If a library needs the old client-go, the user is told how to upgrade it and how to go back.
func TestPinThatDoesNotCompile(t *testing.T) {
	setUpProxyWithWherry(t)
	dir := newPlainModule(t, t.TempDir())
	importAndTidy(t, dir, "example.com/stale")

	var output strings.Builder
	err := Pin(t.Context(), &output, latestRelease, dir)

	wantErrorContains(t, err, "does not build yet", "restore go.mod and go.sum")
	wantContains(t, output.String(), "undefined: c.V36", "go get example.com/stale@latest")
}
