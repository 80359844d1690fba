// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
)

// A project's README has PinCommand. After a release, main goes on, so most clones are newer.
func TestPinCommandMovesFromAnyCloneToTheRelease(t *testing.T) {
	publishWherry(t)
	_, argument, found := strings.Cut(origin.PinCommand, "/cmd/wherry@latest upgrade")
	if !found {
		t.Fatalf("got the command %q, want an upgrade by the latest release", origin.PinCommand)
	}

	for name, committed := range map[string]string{"older": "2026-02-15", "newer": "2026-05-01", "without git": ""} {
		t.Run(name, func(t *testing.T) {
			dir := newProject(t, t.TempDir(), workingTree(t, "clone", committed))
			mustUpgrade(t, latestRelease, dir, strings.TrimSpace(argument))
			wantCode(t, dir, latestRelease.Version)
		})
	}
}
