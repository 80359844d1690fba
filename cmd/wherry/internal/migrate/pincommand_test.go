// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package migrate

import "testing"

// MAINTAINING.md has this command for a project's README. After a release, main goes on, so most
// clones are newer.
func TestPinCommandMovesFromAnyCloneToTheRelease(t *testing.T) {
	publishWherry(t)

	for name, committed := range map[string]string{"older": "2026-02-15", "newer": "2026-05-01", "without git": ""} {
		t.Run(name, func(t *testing.T) {
			dir := newProject(t, t.TempDir(), workingTree(t, "clone", committed))
			mustUpgrade(t, latestRelease, dir, "latest")
			wantCode(t, dir, latestRelease.Version)
		})
	}
}
