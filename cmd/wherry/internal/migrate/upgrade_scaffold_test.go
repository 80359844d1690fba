// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"context"
	"errors"
	"fmt"
	"io"
	"testing"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
)

// importingScaffold writes a file that imports one more module.
type importingScaffold struct {
	t         *testing.T
	dir       string
	conflict  error
	generated bool
}

func (s *importingScaffold) Dir() string { return s.dir }

func (s *importingScaffold) Write(context.Context) error {
	write(s.t, s.dir, files{"scaffold.go": `package main; import _ "example.com/unused"`})
	return s.conflict
}

func (s *importingScaffold) Generate(context.Context) error {
	s.generated = true
	return nil
}

func TestScaffoldIsWrittenOnlyWithItsWherry(t *testing.T) {
	publishWherry(t)
	for _, c := range []struct {
		has, command origin.Origin
		query, want  string
	}{
		{firstRelease, firstRelease, "", "Wherry v0.2.0, install that version of the wherry command"},
		{firstRelease, latestRelease, "v0.1.0", "Wherry v0.1.0, install that version of the wherry command"},
		{firstRelease, latestRelease, "v0.9.0", "nothing was changed"},
		{headOfMain, latestRelease, "", "install a newer command"},
		{firstRelease, origin.Origin{Checkout: t.TempDir()}, "", "nothing was changed"}, // its modules are missing
	} {
		dir := newProject(t, t.TempDir(), c.has)
		before := read(t, dir)
		err := UpgradeScaffold(t.Context(), io.Discard, c.command, c.query, &importingScaffold{t: t, dir: dir})
		contains(t, fmt.Sprint(err), c.want)
		unchanged(t, dir, before)
	}
}

func TestImportsOfTheScaffoldAreVendored(t *testing.T) {
	publishWherry(t)
	s := &importingScaffold{t: t, dir: newProject(t, t.TempDir(), firstRelease)}
	goIn(t, s.dir, "mod vendor")
	must(t, UpgradeScaffold(t.Context(), io.Discard, headOfMain, "main", s))
	wantCode(t, s.dir, headOfMain.Version)
	goIn(t, s.dir, "list -mod=vendor example.com/unused")
	if !s.generated {
		t.Error("nothing was generated")
	}
}

func TestConflictLeavesTheModulesUpgraded(t *testing.T) {
	publishWherry(t)
	s := &importingScaffold{t: t, dir: newProject(t, t.TempDir(), firstRelease), conflict: errors.New("conflict")}
	err := UpgradeScaffold(t.Context(), io.Discard, latestRelease, "", s)
	if !errors.Is(err, s.conflict) || s.generated {
		t.Errorf("got %v, and generated is %t", err, s.generated)
	}
	wantCode(t, s.dir, "v0.2.0")
}

func TestStepsAfterAConflictUpdateVendor(t *testing.T) {
	publishWherry(t)
	s := &importingScaffold{t: t, dir: newProject(t, t.TempDir(), firstRelease), conflict: errors.New("conflict")}
	goIn(t, s.dir, "mod vendor")

	err := UpgradeScaffold(t.Context(), io.Discard, latestRelease, "", s)
	contains(t, fmt.Sprint(err), "go mod vendor")

	goIn(t, s.dir, "mod tidy")
	goIn(t, s.dir, "mod vendor")
	goIn(t, s.dir, "list -mod=vendor -deps .")
}
