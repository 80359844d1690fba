// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"path/filepath"
	"testing"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
)

// After an upgrade, whereToRead points to the oldest section of the changelog that is new to the
// project. It recognizes the previous version by the number or the commit in a heading.
func TestWhereToRead(t *testing.T) {
	setUpProxyWithWherry(t)
	clone := newGitClone(t, "clone", beforeLatestRelease)
	cloneCommit := runGit(t, clone.Checkout, "rev-parse --short HEAD")
	changelog := writeChangelog(t, `# Changelog
## Unreleased
## 0.2.0
### Added
## Second update (`+cloneCommit+`)
## First update (abcdef1)
## 0.1.0 (1234567)
`)
	v1, v2 := firstRelease, latestRelease // v0.1.0 and v0.2.0
	firstUpdate := origin.Origin{Version: "v0.0.0-20200101000000-abcdef123456"}

	tests := map[string]struct {
		from, to origin.Origin
		want     string
	}{
		"to main":        {from: v2, to: headOfMain, want: `Start reading at "Unreleased" on line 2.`},
		"from a release": {from: v1, to: v2, want: `Start reading at "First update (abcdef1)" on line 6.`},
		"from a clone":   {from: clone, to: v2, want: `Start reading at "0.2.0" on line 3.`},
		"from a commit":  {from: firstUpdate, to: v2, want: `Start reading at "Second update`},
		"from unknown":   {from: origin.Origin{}, to: v2, want: "Read it from the top"},
		"same clone":     {from: clone, to: clone, want: "Read it from the top"}, // it may have been pulled
		"same release":   {from: v2, to: v2, want: ""},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			got := whereToRead(t.Context(), changelog, tc.from, tc.to)
			wantPrefix(t, got, tc.want)
		})
	}
}

// If a heading has both a number and a commit, either one identifies its section.
func TestWhereToReadInNumberedSections(t *testing.T) {
	setUpProxyWithWherry(t)
	clone := newGitClone(t, "clone", beforeLatestRelease)
	cloneCommit := runGit(t, clone.Checkout, "rev-parse --short HEAD")
	changelog := writeChangelog(t, `# Changelog
## 0.3.0
## 0.2.0 (bbbbbbb)
## 0.1.2 (`+cloneCommit+`)
## 0.1.1 (aaaaaaa)
## 0.1.0 (1234567)
`)

	tests := map[string]struct {
		from        origin.Origin
		wantHeading string
	}{
		"from v0.1.0":    {from: firstRelease, wantHeading: "0.1.1 (aaaaaaa)"},
		"from aaaaaaa":   {from: earlyCommit, wantHeading: "0.1.2 (" + cloneCommit + ")"},
		"from the clone": {from: clone, wantHeading: "0.2.0 (bbbbbbb)"},
		"from v0.2.0":    {from: latestRelease, wantHeading: "0.3.0"},
		"from bbbbbbb":   {from: headOfMain, wantHeading: "0.3.0"},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			got := whereToRead(t.Context(), changelog, tc.from, origin.Origin{Checkout: "/newer"})
			wantContains(t, got, `Start reading at "`+tc.wantHeading+`"`)
		})
	}
}

func writeChangelog(t *testing.T, text string) (path string) {
	t.Helper()
	dir := writeFiles(t, t.TempDir(), files{"CHANGELOG.md": text})
	return filepath.Join(dir, "CHANGELOG.md")
}
