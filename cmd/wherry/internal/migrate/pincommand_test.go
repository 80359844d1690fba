// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"testing"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
)

// PUBLISHING.md recommends "wherry upgrade latest" to move a project from a clone to the release.
// That must work even if the clone is newer than the release, as most are.
func TestPinCommandMovesFromAnyCloneToTheRelease(t *testing.T) {
	setUpProxyWithWherry(t)
	clones := map[string]origin.Origin{
		"older":       newGitClone(t, "clone", beforeLatestRelease),
		"newer":       newGitClone(t, "clone", afterHeadOfMain),
		"without git": newClone(t, "clone"),
	}
	for name, clone := range clones {
		t.Run(name, func(t *testing.T) {
			dir := newProject(t, t.TempDir(), clone)

			mustUpgrade(t, latestRelease, dir, "latest")

			wantBuiltFrom(t, dir, latestRelease.Version)
		})
	}
}
