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

// TestUpgradeKeepsTheUsersTargets upgrades a project of 0.13.0. If the scaffold brought an
// uninstall of its own, make would run that one, and delete the CRDs.
func TestUpgradeKeepsTheUsersTargets(t *testing.T) {
	if testing.Short() {
		t.Skip("building a project takes a minute, and needs kubectl")
	}
	t.Parallel()
	repo, err := top(t.Context())
	must(t, err)

	r := newReader(t, repo)
	newReleasedProject(t, r, "fb20fb3")
	makefile := filepath.Join(r.folder(t), "Makefile")
	replaceIn(t, makefile, "\nlint:", usersTargets+"\nlint:") // in the middle, a later recipe would win
	mustGit(t, r.folder(t), "commit", "--quiet", "--all", "--message", "Add my targets")

	contains(t, r.do(t, "wherry upgrade --scaffold"), "It builds.")

	contains(t, read(t, makefile), usersTargets)
	got := strings.TrimSpace(r.do(t, "make --dry-run uninstall build fmt"))
	if want := "echo my uninstall\necho my build\necho my fmt"; got != want {
		t.Errorf("make would run:\n%s\nwant:\n%s", got, want)
	}
	lacks(t, r.do(t, "make help; cat README.md AGENTS.md"), "run-on-cluster", "make vet", "make uninstall")
}
