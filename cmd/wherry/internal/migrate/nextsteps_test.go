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
// line always names the test for the whole operator.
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
			wantContains(t, lines[len(lines)-1], "compat/README.md#test-the-whole-operator")
		})
	}
}
