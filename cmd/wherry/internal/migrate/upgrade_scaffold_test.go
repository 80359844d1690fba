// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"context"
	"errors"
	"io"
	"testing"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
)

// fakeScaffold is a Scaffold that writes one file, which imports a module that the project lacks.
type fakeScaffold struct {
	t         *testing.T
	dir       string
	writeErr  error // returned after the file is written, as for a merge conflict
	generated bool  // whether Generate was called
}

func (s *fakeScaffold) Dir() string { return s.dir }

func (s *fakeScaffold) Write(context.Context) error {
	writeFiles(s.t, s.dir, fileImporting("example.com/unused"))
	return s.writeErr
}

func (s *fakeScaffold) Generate(context.Context) error {
	s.generated = true
	return nil
}

// A command's scaffold fits only the Wherry that the command was built from. If the project would
// not end up with that version, nothing is changed.
func TestScaffoldIsWrittenOnlyWithItsWherry(t *testing.T) {
	setUpProxyWithWherry(t)
	tests := map[string]struct {
		project, command origin.Origin
		query, wantErr   string
	}{
		"command is older than the latest release": {
			project: firstRelease, command: firstRelease,
			wantErr: "Wherry v0.2.0, install that version of the wherry command",
		},
		"command is newer than the requested version": {
			project: firstRelease, command: latestRelease, query: "v0.1.0",
			wantErr: "Wherry v0.1.0, install that version of the wherry command",
		},
		"requested version does not exist": {
			project: firstRelease, command: latestRelease, query: "v0.9.0",
			wantErr: "nothing was changed",
		},
		"project is newer than the command": {
			project: headOfMain, command: latestRelease,
			wantErr: "install a newer command",
		},
		"checkout of the command is empty": {
			project: firstRelease, command: origin.Origin{Checkout: t.TempDir()},
			wantErr: "nothing was changed",
		},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			dir := newProject(t, t.TempDir(), tc.project)
			before := readFiles(t, dir)

			err := UpgradeScaffold(t.Context(), io.Discard, tc.command, tc.query, &fakeScaffold{t: t, dir: dir})

			wantErrorContains(t, err, tc.wantErr)
			wantUnchanged(t, dir, before)
		})
	}
}

func TestImportsOfTheScaffoldAreVendored(t *testing.T) {
	setUpProxyWithWherry(t)
	dir := newProject(t, t.TempDir(), firstRelease)
	runGo(t, dir, "mod vendor")
	scaffold := &fakeScaffold{t: t, dir: dir}

	must(t, UpgradeScaffold(t.Context(), io.Discard, headOfMain, "main", scaffold))

	wantBuiltFrom(t, dir, headOfMain.Version)
	runGo(t, dir, "list -mod=vendor example.com/unused") // fails unless it is vendored
	if !scaffold.generated {
		t.Error("Generate was not called")
	}
}

// A migration can still be undone after the scaffold's imports have changed go.mod once more.
func TestUndoAfterUpgradeWithScaffold(t *testing.T) {
	setUpProxy(t)
	former, clone := newClone(t, "former"), newClone(t, "clone")
	dir := newOperator(t, t.TempDir())
	mustMigrate(t, former, dir)
	must(t, UpgradeScaffold(t.Context(), io.Discard, clone, noVersion, &fakeScaffold{t: t, dir: dir}))

	output := mustUndo(t, dir) // also checks that the module compiles

	wantContains(t, output, "Your later edits are kept")
	wantContains(t, readGoMod(t, dir), "unused v1.0.0", "component-helpers v0.36.0")
	wantNotContains(t, readGoMod(t, dir), "wherry")
}

func TestConflictLeavesTheModulesUpgraded(t *testing.T) {
	setUpProxyWithWherry(t)
	dir := newProject(t, t.TempDir(), firstRelease)
	scaffold := &fakeScaffold{t: t, dir: dir, writeErr: errors.New("conflict")}

	err := UpgradeScaffold(t.Context(), io.Discard, latestRelease, noVersion, scaffold)

	if !errors.Is(err, scaffold.writeErr) {
		t.Errorf("UpgradeScaffold() = %v, want %v", err, scaffold.writeErr)
	}
	if scaffold.generated {
		t.Error("Generate was called despite the conflict")
	}
	wantBuiltFrom(t, dir, latestRelease.Version)
}

// After a conflict, a vendored project is told to update vendor, and that is enough.
func TestStepsAfterAConflictUpdateVendor(t *testing.T) {
	setUpProxyWithWherry(t)
	dir := newProject(t, t.TempDir(), firstRelease)
	runGo(t, dir, "mod vendor")
	scaffold := &fakeScaffold{t: t, dir: dir, writeErr: errors.New("conflict")}

	err := UpgradeScaffold(t.Context(), io.Discard, latestRelease, noVersion, scaffold)
	wantErrorContains(t, err, "go mod vendor")

	runGo(t, dir, "mod tidy")
	runGo(t, dir, "mod vendor")
	runGo(t, dir, "list -mod=vendor -deps .") // fails if a package is missing
}
