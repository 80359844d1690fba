// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
)

// These tests migrate a stub operator with controller-runtime v0.24.1 and Kubernetes v0.36 to a stub
// of Wherry, which needs Kubernetes v0.37.

// In any layout, a migration compiles and can be repeated, and an undo restores every file.
func TestThereAndBack(t *testing.T) {
	setUpProxy(t)
	for name, goCommands := range map[string][]string{
		"plain":                    nil,
		"vendored":                 {"mod vendor"},
		"held by replace":          {"mod edit -replace k8s.io/client-go=k8s.io/client-go@v0.36.0"},
		"its own workspace":        {"work init ."},
		"vendored workspace":       {"work init .", "work vendor"},
		"vendored, in a workspace": {"mod vendor", "work init ."},
	} {
		t.Run(name, func(t *testing.T) {
			dir := newOperator(t, t.TempDir())
			for _, args := range goCommands {
				runGo(t, dir, args)
			}
			wherry := newCheckout(t, filepath.Join(dir, "third_party", "wherry"))
			before := readFiles(t, dir)

			for range 2 {
				if output := mustMigrate(t, wherry, dir); !strings.Contains(output, "It builds.\n\nOne test file runs") {
					t.Errorf("want a successful build and nothing to do, got:\n%s", output)
				}
			}
			wantContains(t, readGoMod(t, dir), "component-helpers v0.37.0", "=> ./third_party/wherry/compat")
			wantCompiles(t, dir)

			mustUndo(t, dir)
			wantUnchanged(t, dir, before)
		})
	}
}

// go.mod keeps one block of direct and one of indirect requirements.
func TestLayoutOfGoModStays(t *testing.T) {
	setUpProxy(t)
	dir, wherry := newOperator(t, t.TempDir()), newCheckout(t, t.TempDir())
	// Wherry brings in a module that the operator lacks.
	writeFiles(t, wherry.Checkout, files{"mine.go": `package x; import _ "example.com/mine"`})
	runGo(t, wherry.Checkout, "mod tidy")
	original := readGoMod(t, dir)

	mustMigrate(t, wherry, dir)
	wantCount(t, readGoMod(t, dir), "require ", 2)

	// After an edit, Undo reverts go.mod line by line instead of restoring the backup.
	const note = "// my note\n"
	writeFiles(t, dir, files{"go.mod": note + readGoMod(t, dir)})
	mustUndo(t, dir)
	if got, want := readGoMod(t, dir), note+original; got != want {
		t.Errorf("go.mod after the undo:\n%s\nwant:\n%s", got, want)
	}
}

// go mod tidy can add a Kubernetes module at the old version that a library requires. The migration
// must raise that module too, because it does not compile with the new client-go.
func TestKubernetesModuleThatTidyAdds(t *testing.T) {
	proxy := setUpProxy(t)
	addToProxy(t, proxy, "example.com/helped@v1.0.0", files{
		"go.mod": "module example.com/helped\ngo 1.24.0\nrequire k8s.io/component-helpers v0.36.0\n",
		"x.go":   `package x; import _ "k8s.io/component-helpers"`,
	})
	dir := newOperator(t, t.TempDir())
	importAndTidy(t, dir, "example.com/helped")
	runGo(t, dir, "mod edit -droprequire k8s.io/component-helpers")

	mustMigrate(t, newCheckout(t, t.TempDir()), dir)

	wantContains(t, readGoMod(t, dir), "component-helpers v0.37.0")
}

// Manual edits in the vendor directory are never lost.
func TestEditsInVendor(t *testing.T) {
	setUpProxy(t)
	dir, wherry := newOperator(t, t.TempDir()), newCheckout(t, t.TempDir())
	patch := files{"vendor/example.com/lib/x.go": "package x // patched"}

	// If it was edited before the migration, vendor is left alone.
	runGo(t, dir, "mod vendor")
	writeFiles(t, dir, patch)
	before := readFiles(t, dir)
	output := mustMigrate(t, wherry, dir)
	wantContains(t, output, "was left alone", "Builds that use it will fail")
	mustUndo(t, dir)
	wantUnchanged(t, dir, before)

	// If it was edited afterwards, the undo keeps a copy.
	runGo(t, dir, "mod vendor")
	mustMigrate(t, wherry, dir)
	writeFiles(t, dir, patch)
	output = mustUndo(t, dir)
	keptVendor := readFiles(t, pathAfter(output, "It is kept as "))
	wantContains(t, keptVendor["example.com/lib/x.go"], "patched")
}

// In a workspace, each command changes one module and says what the others need.
func TestWorkspace(t *testing.T) {
	setUpProxy(t)
	root, wherry := t.TempDir(), newCheckout(t, t.TempDir())
	operator := newOperator(t, filepath.Join(root, "operator"))
	other := newOperator(t, filepath.Join(root, "other"))
	runGo(t, other, "mod edit -module example.com/other")
	writeFiles(t, root, files{
		"go.work":         "go 1.24.0\n\nuse (\n\t./api\n\t./operator\n\t./other\n)\n",
		"api/go.mod":      "module example.com/api\ngo 1.24.0\nrequire k8s.io/client-go v0.36.0\n",
		"api/x.go":        "package x",
		"operator/api.go": `package main; import _ "example.com/api"`,
	})
	before := readFiles(t, root)

	output := mustMigrate(t, wherry, operator)
	wantContains(t, output, "It builds.", "wherry migrate "+other, "get k8s.io/client-go@v0.37.0")
	mustMigrate(t, wherry, other)

	output = mustUndo(t, other)
	wantContains(t, output, "keeps the whole workspace on Wherry", "--undo "+operator)
	mustUndo(t, operator)

	must(t, os.RemoveAll(filepath.Join(root, "go.work.sum"))) // any go command may add to it
	wantUnchanged(t, root, before)
}

// The output warns that a fork of controller-runtime was dropped, and quotes a path with a space.
func TestAdviceForAForkInAnOddFolder(t *testing.T) {
	setUpProxy(t)
	root := t.TempDir()
	writeFiles(t, root, files{"fork/go.mod": "module " + origin.ControllerRuntime, "fork/x.go": "package x"})
	dir := newOperator(t, filepath.Join(root, "my operator"))
	runGo(t, dir, "mod edit -replace "+origin.ControllerRuntime+"@v0.24.1=../fork")

	output := mustMigrate(t, newCheckout(t, t.TempDir()), dir)

	wantContains(t, output, "was replaced by ../fork", "--undo '"+dir+"'")
}

// If a library needs the old client-go, the user sees the compiler's error and how to upgrade it.
func TestLibraryThatDoesNotCompile(t *testing.T) {
	setUpProxy(t)
	dir := t.TempDir()
	writeFiles(t, dir, fileImporting("example.com/stale"))
	newOperator(t, dir)

	var output strings.Builder
	err := Run(t.Context(), &output, newCheckout(t, t.TempDir()), dir)

	wantErrorContains(t, err, "does not build yet")
	wantContains(t, output.String(), "undefined: c.V36", "To do:\n- go.mod:", "go get example.com/stale@latest")
}

// Where a migration fails, so do Undo and Pin, and none of them changes a file.
func TestErrorsChangeNothing(t *testing.T) {
	setUpProxy(t)
	wherry := newCheckout(t, t.TempDir())
	tests := map[string]struct {
		files   files
		wantErr string
		skipPin bool
	}{
		"no controller-runtime": {
			files:   files{"go.mod": "module example.com/x\n"},
			wantErr: "nothing to migrate",
			skipPin: true, // Pin is meant for such modules
		},
		"replace in go.work": {
			files:   files{"go.work": "go 1.24.0\nuse .\nreplace sigs.k8s.io/controller-runtime => ../fork\n"},
			wantErr: "go.work:3 replaces controller",
		},
		"invalid go.mod":     {files: files{"go.mod": "nonsense\n"}, wantErr: "go.mod:1: unknown directive"},
		"go.mod.orig exists": {files: files{"go.mod.orig": "of a merge"}, wantErr: "go.mod: move the file away first"},
		"go.sum.orig exists": {files: files{"go.sum.orig": "of a merge"}, wantErr: "go.sum: move the file away first"},
		"unknown import":     {files: fileImporting("example.com/nowhere"), wantErr: "nothing was changed: go mod tidy"},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			dir := newOperator(t, t.TempDir())
			writeFiles(t, dir, tc.files)
			before := readFiles(t, dir)

			err := Run(t.Context(), io.Discard, wherry, dir)

			wantErrorContains(t, err, tc.wantErr)
			if Undo(t.Context(), io.Discard, dir) == nil {
				t.Error("Undo succeeded, want an error")
			}
			if !tc.skipPin && Pin(t.Context(), io.Discard, wherry, dir) == nil {
				t.Error("Pin succeeded, want an error")
			}
			wantUnchanged(t, dir, before)
		})
	}
}

// A migration raises the go line to Wherry's, and lists the lines that pin an older Go. Comments,
// ranges, other tools and images that download their toolchain do not count.
func TestGoThatIsTooOld(t *testing.T) {
	setUpProxy(t)
	dir := newOperator(t, t.TempDir())
	writeFiles(t, dir, files{
		"Dockerfile":      "FROM example.com/golang:1.25.3-alpine\nFROM golang:1.26\n# FROM golang:1.20\n",
		"auto.Dockerfile": "FROM golang:1.24\nENV GOTOOLCHAIN=auto\n",
		"Makefile":        "HUGO_VERSION = 1.2\nGO_VERSION ?= 1.24\n",

		".github/workflows/ci.yml": "go-version: '1.25.x'\ngo-version: 1.27.1\ngo-version: 1.9\ngo-version: '>=1.24'\n",
	})

	output := mustMigrate(t, newCheckout(t, t.TempDir()), dir)

	wantContains(t, output,
		"Dockerfile:1: Go 1.25 is too old for go.mod: use 1.26.0 or later",
		"Makefile:2: Go 1.24",
		"ci.yml:1: Go 1.25",
		"ci.yml:3: Go 1.9")
	wantCount(t, output, "too old", 4)
}

// General advice is given only for versions of controller-runtime outside v0.20 to v0.25.
func TestEditsSince(t *testing.T) {
	for version, wantLines := range map[string]int{
		"v0.26.0": 1, // remove newer APIs
		"v0.25.1": 0,
		"v0.24.1": 0,
		"v0.22.0": 0,
		"v0.21.0": 0,
		"v0.20.0": 0,
		"v0.19.7": 2, // read the release notes, and change webhooks
		"v0.15.0": 3, // also change manager options
	} {
		if got := editsSince(version); len(got) != wantLines {
			t.Errorf("editsSince(%s) = %q, want %d lines", version, got, wantLines)
		}
	}
}
