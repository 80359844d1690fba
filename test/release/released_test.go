// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build unix

package main

import (
	"path/filepath"
	"strings"
	"testing"
)

// A project that the last release generated, from any template, must pass its own tests after the
// steps under "What you must do" in the changelog. docs/compatibility.md promises that.
func TestReleasedProjectsKeepWorking(t *testing.T) {
	if testing.Short() {
		t.Skip("building and testing three projects takes minutes")
	}
	t.Parallel()

	term := newTerminal(t)
	newReleasedProject(t, term, steppingStone)
	term.runAndKeepState(t, `cd ..
./released-wherry new wiki --module example.com/wiki --group tools.example.com --kind Wiki --template stateful
./released-wherry new mail --module example.com/mail --group post.example.org --kind Mailbox --template external`)

	for _, tc := range []struct {
		project string
		steps   func(t *testing.T, dir string)
	}{
		{project: "backup"},
		{project: "wiki", steps: followStatefulSteps},
		{project: "mail"},
	} {
		t.Run(tc.project, func(t *testing.T) {
			enter := "cd " + tc.project + " && "
			contains(t, term.mustRun(t, enter+"wherry upgrade --scaffold"), "It builds.")
			if tc.steps != nil {
				tc.steps(t, filepath.Join(term.workDir(t), tc.project))
			}

			contains(t, term.mustRun(t, enter+"make test"), "ok  \texample.com/"+tc.project+"/test/e2e")
		})
	}
}

// followStatefulSteps makes the changelog's edits to the controller of a stateful project.
func followStatefulSteps(t *testing.T, dir string) {
	const (
		rules       = "keep.Retain, keep.Once"
		newRules    = rules + ", keep.Recreate"
		volumeCheck = "keep.Ready(pvc), // fails if the volume behind the PVC is lost"
		onlyIfLost  = "var volumeErr error; if pvc.Status.Phase == corev1.ClaimLost { volumeErr = keep.Ready(pvc) }"
		success     = "return ctrl.Result{}, nil"
		pvcIsReady  = "return ctrl.Result{}, keep.Ready(pvc)"
	)
	contains(t, read(t, filepath.Join(repoRoot(t), "CHANGELOG.md")), newRules, volumeCheck, onlyIfLost, pvcIsReady)

	file := controllerFile(dir, "wiki")
	text := read(t, file)
	equal(t, "calls with both rules", strings.Count(text, rules), 3)
	text = strings.ReplaceAll(text, rules, newRules)

	before, after, _ := strings.Cut(text, volumeCheck)
	text = replaceLast(t, before, "return ", onlyIfLost+"\nreturn ") + "volumeErr," + after

	before, after, _ = strings.Cut(text, ") sync(")
	body, rest, _ := strings.Cut(after, "\n}\n")
	write(t, file, before+") sync("+replaceLast(t, body, success, pvcIsReady)+"\n}\n"+rest)
}

// replaceLast replaces the last occurrence of old, which must exist.
func replaceLast(t *testing.T, text, old, replacement string) string {
	t.Helper()
	i := strings.LastIndex(text, old)
	if i < 0 {
		t.Fatalf("the controller lacks %q:\n%s", old, text)
	}
	return text[:i] + replacement + text[i+len(old):]
}
