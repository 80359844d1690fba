// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
)

// Undo reverts what the migration changed in go.mod, and keeps what the user has changed since.
func TestUndoKeepsEdits(t *testing.T) {
	setUpProxy(t)
	wherry := newCheckout(t, t.TempDir())
	for name, migrateAgain := range map[string]bool{"migrated once": false, "migrated again after the edits": true} {
		t.Run(name, func(t *testing.T) {
			dir := newOperator(t, t.TempDir())
			mustMigrate(t, wherry, dir)

			// The user adds requirements, comments and other directives.
			writeFiles(t, dir, fileImporting("example.com/mine"))
			runGo(t, dir, "get example.com/mine example.com/unused example.com/lib@v1.2.0")
			edited := strings.Replace(readGoMod(t, dir), "/compat\n", "/compat // on trial\n", 1)
			edited += "\n// my note\nexclude example.com/old v0.9.0\nreplace example.com/x => ../x\n"
			writeFiles(t, dir, files{"go.mod": edited})
			if migrateAgain {
				mustMigrate(t, wherry, dir)
			}

			mustUndo(t, dir)

			goMod := readGoMod(t, dir)
			wantContains(t, goMod, // the user's edits
				"mine v1.0.0", "unused v1.0.0", "lib v1.2.0 // why we need it",
				"// my note\nexclude", "=> ../x", "// on trial")
			wantContains(t, goMod, // the original versions
				"go 1.24.0", "client-go v0.36.0 // indirect", "component-helpers v0.36.0", "old v1.0.0 // indirect")
			wantNotContains(t, goMod, "wherry", "compat")
		})
	}
}

// The code may have come to use Wherry's v0.25 API, so a return to an older one prints a warning.
func TestUndoToAnOlderAPI(t *testing.T) {
	proxy := setUpProxy(t) // already has v0.22.4 and v0.24.1
	for _, version := range []string{"v0.23.3", "v0.25.0", origin.API, "v0.26.0"} {
		addToProxy(t, proxy, origin.ControllerRuntime+"@"+version, files{
			"go.mod": "module " + origin.ControllerRuntime + "\ngo 1.24.0\n",
			"x.go":   "package x",
		})
	}
	wherry := newCheckout(t, t.TempDir())

	for version, wantWarning := range map[string]bool{
		"v0.22.4": true, "v0.23.3": true, "v0.24.1": true,
		"v0.25.0": false, origin.API: false, "v0.26.0": false,
	} {
		dir := newOperator(t, t.TempDir())
		runGo(t, dir, "get "+origin.ControllerRuntime+"@"+version)
		mustMigrate(t, wherry, dir)

		output := mustUndo(t, dir)

		warned := strings.Contains(output, "may not compile with controller-runtime "+version)
		if warned != wantWarning {
			t.Errorf("%s: warned = %t, want %t:\n%s", version, warned, wantWarning, output)
		}
	}
}

// Without its record, a migration cannot be undone. It can still be repeated or upgraded, but no
// command may take the migrated files for the originals, or overwrite the backups that are left.
func TestLostRecord(t *testing.T) {
	setUpProxy(t)
	for name, lost := range map[string][]string{
		"only the record": {recordFile},
		"all three files": {recordFile, "go.mod.orig", "go.sum.orig"},
	} {
		t.Run(name, func(t *testing.T) {
			dir, former, clone := newOperator(t, t.TempDir()), newClone(t, "former"), newClone(t, "clone")
			mustMigrate(t, former, dir)
			for _, file := range lost {
				must(t, os.Remove(filepath.Join(dir, file)))
			}
			before := readFiles(t, dir)

			var out strings.Builder
			must(t, Run(t.Context(), &out, former, dir))
			undoErr := Undo(t.Context(), io.Discard, dir)
			mustUpgrade(t, clone, dir, noVersion)

			wantContains(t, fmt.Sprint(undoErr), "restore go.mod.undo, or remove the lines that mention Wherry")
			wantContains(t, out.String(), "It was already migrated, and has no go.mod.undo")
			wantBuiltFrom(t, dir, "clone", origin.Root, origin.ControllerRuntime)
			after := readFiles(t, dir)
			for _, file := range []string{recordFile, "go.mod.orig", "go.sum.orig"} {
				if after[file] != before[file] {
					t.Errorf("%s:\n%s\nwant:\n%s", file, after[file], before[file])
				}
			}
		})
	}
}

// A migration that is killed while it downloads has already changed go.mod. Undo reverts that too.
func TestUndoAfterKill(t *testing.T) {
	setUpProxy(t)
	wherry := newCheckout(t, t.TempDir())
	for name, migrateAgain := range map[string]bool{"at once": false, "after a second migration": true} {
		t.Run(name, func(t *testing.T) {
			dir := newOperator(t, t.TempDir())
			before := readFiles(t, dir)

			// Unlike Run, project.migrate does not roll back, so canceling it simulates a kill.
			project, err := open(t.Context(), io.Discard, dir)
			must(t, err)
			ctx, cancel := context.WithCancel(t.Context())
			cancel()
			if err := project.migrate(ctx, wherry); err == nil {
				t.Fatal("the canceled migration succeeded, want an error")
			}
			wantContains(t, readGoMod(t, dir), "component-helpers v0.37.0")
			if migrateAgain {
				mustMigrate(t, wherry, dir)
			}

			mustUndo(t, dir)

			wantUnchanged(t, dir, before)
		})
	}
}

// Undo works after the project has moved to another checkout, even if that has been deleted.
func TestUndoAfterPinAndWithoutCheckout(t *testing.T) {
	setUpProxy(t)
	dir := newOperator(t, t.TempDir())
	before := readFiles(t, dir)
	mustMigrate(t, newCheckout(t, t.TempDir()), dir)
	second := newCheckout(t, filepath.Join(t.TempDir(), "second one"))
	mustPin(t, second, dir)
	wantContains(t, readGoMod(t, dir), "second one/compat")
	must(t, os.RemoveAll(second.Checkout))

	mustUndo(t, dir)

	wantUnchanged(t, dir, before)
}

// Code that imports Wherry directly still compiles after controller-runtime is restored.
func TestUndoKeepsWherryThatIsImported(t *testing.T) {
	setUpProxy(t)
	dir := newOperator(t, t.TempDir())
	mustMigrate(t, newCheckout(t, t.TempDir()), dir)
	writeFiles(t, dir, files{"own.go": `package main; import _ "` + origin.Root + `"`})

	output := mustUndo(t, dir) // also checks that the module compiles

	wantContains(t, output, "own.go:1: this file imports Wherry")
	wantNotContains(t, readGoMod(t, dir), "compat")
}

// A missing backup of go.sum does not mean that the module had no go.sum.
func TestUndoWithoutBackupOfSums(t *testing.T) {
	setUpProxy(t)
	dir := newOperator(t, t.TempDir())
	mustMigrate(t, newCheckout(t, t.TempDir()), dir)
	must(t, os.Remove(filepath.Join(dir, "go.sum.orig")))

	output := mustUndo(t, dir) // also checks that the module compiles

	wantContains(t, readFiles(t, dir)["go.sum"], origin.ControllerRuntime+" v0.24.1 ")
	wantNotContains(t, readGoMod(t, dir), "wherry")
	wantNotContains(t, output, "as they were")
}
