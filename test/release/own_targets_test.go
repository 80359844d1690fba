// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build unix

package main

import (
	"path/filepath"
	"strings"
	"testing"
)

// usersTargets have the names of targets that new projects get since 0.14.0.
const usersTargets = `
uninstall:
	@echo my uninstall

build:
	@echo my build

fmt:
	@echo my fmt
`

// An upgrade must not add make targets that the user has already defined. If it added a second
// "uninstall", make would run that one, which deletes the CRDs.
func TestUpgradeKeepsTheUsersTargets(t *testing.T) {
	if testing.Short() {
		t.Skip("building a project takes a minute, and needs kubectl")
	}
	t.Parallel()

	const releaseWithoutTargets = "fb20fb3" // 0.13.0
	term := newTerminal(t)
	newReleasedProject(t, term, releaseWithoutTargets)
	makefile := filepath.Join(term.workDir(t), "Makefile")
	// Put the targets in the middle of the file, where a recipe added below would override them.
	insertBefore(t, makefile, "\nlint:", usersTargets)
	mustGit(t, term.workDir(t), "commit", "--quiet", "--all", "--message", "Add my targets")

	output := term.mustRun(t, "wherry upgrade --scaffold")

	contains(t, output, "It builds.")
	contains(t, read(t, makefile), usersTargets)
	got := strings.TrimSpace(term.mustRun(t, "make --dry-run uninstall build fmt"))
	if want := "echo my uninstall\necho my build\necho my fmt"; got != want {
		t.Errorf("make would run:\n%s\nwant:\n%s", got, want)
	}

	// The documentation must not describe targets that the upgrade has left out.
	docs := term.mustRun(t, "make help; cat README.md AGENTS.md")
	containsNone(t, docs, "run-on-cluster", "make vet", "make uninstall")
}
