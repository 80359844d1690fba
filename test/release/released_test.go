// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build unix

package main

import (
	"path/filepath"
	"regexp"
	"testing"
)

// releaseHeading matches a heading of the changelog. It captures the commit, which only a finished
// release has.
var releaseHeading = regexp.MustCompile(`(?m)^## \d\S*(?: \((\w+)\))?`)

// lastRelease returns the commit of the newest release, from the changelog. Only the top heading
// may lack a commit, so that the tests cannot fall back to an older release unnoticed.
func lastRelease(t *testing.T) string {
	t.Helper()
	text := read(t, filepath.Join(repoRoot(t), "CHANGELOG.md"))
	for _, heading := range releaseHeading.FindAllStringSubmatch(text, 2) {
		if commit := heading[1]; commit != "" {
			return commit
		}
	}
	t.Fatal(`neither of the top two releases in CHANGELOG.md has a heading like "## X.Y.Z (COMMIT)"`)
	return ""
}

// A project that the last release generated, from any template, must pass its own tests after the
// steps in the changelog. docs/compatibility.md promises that.
func TestReleasedProjectsKeepWorking(t *testing.T) {
	if testing.Short() {
		t.Skip("building and testing three projects takes minutes")
	}
	t.Parallel()

	term := newTerminal(t)
	newReleasedProject(t, term)
	term.runAndKeepState(t, `cd ..
./released-wherry new wiki --module example.com/wiki --group tools.example.com --kind Wiki --template stateful
./released-wherry new mail --module example.com/mail --group post.example.org --kind Mailbox --template external`)

	for _, project := range []string{"backup", "wiki", "mail"} {
		t.Run(project, func(t *testing.T) {
			enter := "cd " + project + " && "
			contains(t, term.mustRun(t, enter+"wherry upgrade --scaffold"), "It builds.")
			contains(t, term.mustRun(t, enter+"make test"), "ok  \texample.com/"+project+"/test/e2e")
		})
	}
}
