// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build unix

package main

import "testing"

// lastRelease is release 0.25.0.
const lastRelease = "447caf67"

// A project that the last release generated, from any template, must pass its own tests after the
// steps in the changelog. docs/compatibility.md promises that.
func TestReleasedProjectsKeepWorking(t *testing.T) {
	if testing.Short() {
		t.Skip("building and testing three projects takes minutes")
	}
	t.Parallel()

	term := newTerminal(t)
	newReleasedProject(t, term, lastRelease)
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
