// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/tool"
)

// A migration says that others need the clone, unless they get it with the repository. Its last
// lines always name the test for the whole operator, and the page on memory.
func TestNextSteps(t *testing.T) {
	setUpProxy(t)
	for _, tc := range []struct {
		name         string
		clone        string // relative to a directory that has the repository in repo
		wantWarnings int
	}{
		{name: "clone beside the repository", clone: "repo-wherry", wantWarnings: 1},
		{name: "clone in the repository, but outside the module", clone: "repo/third_party/wherry"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			parent := t.TempDir()
			clone := newCheckout(t, filepath.Join(parent, tc.clone))
			dir := newOperator(t, filepath.Join(parent, "repo", "operator"))
			_, err := tool.Run(t.Context(), filepath.Dir(dir), "git", "init")
			must(t, err)

			output := mustMigrate(t, clone, dir)

			wantCount(t, output, "Your CI and your colleagues need that clone", tc.wantWarnings)
			wantCount(t, output, "git submodule add", tc.wantWarnings)
			lines := strings.Split(strings.TrimSpace(output), "\n")
			wantContains(t, lines[len(lines)-3], "docs/test-migrated.md")
			wantContains(t, lines[len(lines)-1], "docs/memory.md")
		})
	}
}

// A migration says that it has raised a go line, and says so only in the run that does it.
func TestRaisedGoLineIsReported(t *testing.T) {
	setUpProxy(t)
	clone := newCheckout(t, t.TempDir())
	workspace := t.TempDir()
	dir := newOperator(t, filepath.Join(workspace, "operator"))
	writeFiles(t, workspace, files{"go.work": "go 1.25.0\nuse ./operator\n"})

	first := mustMigrate(t, clone, dir)
	second := mustMigrate(t, clone, dir)

	wantContains(t, first, "The go line of go.mod is raised from 1.24.0 to 1.26.0.")
	wantContains(t, first, "The go line of go.work is raised from 1.25.0 to 1.26.0.")
	wantNotContains(t, second, "is raised")
}

// A migration says that it has raised the k8s.io modules, but only if a build now uses a later
// version of one. Neither a second run nor an undo repeats that.
func TestRaisedKubernetesIsReported(t *testing.T) {
	const raised = "The k8s.io modules in go.mod are raised"
	setUpProxy(t)
	clone := newCheckout(t, t.TempDir())
	tests := map[string]struct {
		goCommands  []string // run in an operator that has client-go and component-helpers v0.36.0
		wantExample string   // empty if nothing is raised
	}{
		"all are older": {wantExample: "k8s.io/client-go from v0.36.0 to v0.37.0"},
		"client-go is current, but another is older": {
			goCommands:  []string{"get k8s.io/client-go@v0.37.0"},
			wantExample: "k8s.io/component-helpers from v0.36.0 to v0.37.0",
		},
		"only a replacement is older": {
			goCommands:  []string{"get k8s.io/component-helpers@v0.37.0", "mod edit -replace k8s.io/client-go=k8s.io/client-go@v0.36.0"},
			wantExample: "k8s.io/client-go from v0.36.0 to v0.37.0",
		},
		"all are current": {goCommands: []string{"get k8s.io/component-helpers@v0.37.0"}},
		"all are replaced by current ones": {goCommands: []string{
			"mod edit -replace k8s.io/client-go=k8s.io/client-go@v0.37.0",
			"mod edit -replace k8s.io/component-helpers=k8s.io/component-helpers@v0.37.0",
		}},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			dir := newOperator(t, t.TempDir())
			for _, args := range tc.goCommands {
				runGo(t, dir, args)
			}

			first := mustMigrate(t, clone, dir)
			second := mustMigrate(t, clone, dir)
			var undo strings.Builder
			must(t, Undo(t.Context(), &undo, dir))

			if tc.wantExample == "" {
				wantNotContains(t, first, raised)
			} else {
				wantCount(t, first, raised+", for example "+tc.wantExample+". ", 1)
			}
			wantNotContains(t, second, raised)
			wantNotContains(t, undo.String(), raised)
		})
	}
}
