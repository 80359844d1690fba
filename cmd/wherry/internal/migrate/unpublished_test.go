// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
)

// Until Wherry is published, a third party could publish code under its module path. A project that
// uses an unpublished clone must never get that code. Its replace directives therefore apply to all
// versions, and a comment in go.mod says why.

// cloneComment is a part of the comment that go.mod has for an unpublished checkout.
const cloneComment = "// Wherry comes from this directory"

// publishAsThirdParty serves releases under Wherry's module path from a proxy on loopback.
func publishAsThirdParty(t *testing.T) {
	t.Helper()
	server := httptest.NewServer(http.FileServer(http.Dir(setUpProxyWithWherry(t))))
	t.Cleanup(server.Close)
	t.Setenv("GOPROXY", server.URL)

	// With any value of GONOPROXY or GOPRIVATE, go get -u finds no versions of a replaced module.
	// It would then keep the clone for the wrong reason.
	t.Setenv("GOENV", "off")
	t.Setenv("GONOPROXY", "")
	t.Setenv("GOPRIVATE", "")
}

// wantCloneComments checks how often the go.mod in dir has cloneComment.
func wantCloneComments(t *testing.T, dir string, want int) {
	t.Helper()
	wantCount(t, readGoMod(t, dir), cloneComment, want)
}

// asEarlierRelease runs command so that it writes what 0.13.0 wrote for an unpublished clone:
// replace directives for one version, without a comment. A published clone still gets those.
func asEarlierRelease(t *testing.T, clone origin.Origin, command func()) {
	t.Helper()
	releasedAt(t, clone, "https://"+origin.Root+"/releases/download")
	command()
	writeFiles(t, clone.Checkout, files{releaseRecord: "{}\n"})
}

// However a project came to use an unpublished clone, "go get -u" does not move it away.
func TestGoGetKeepsAnUnpublishedClone(t *testing.T) {
	publishAsThirdParty(t)
	clone := newClone(t, "clone")

	for name, setUp := range map[string]func(t *testing.T, dir string){
		"new":     func(t *testing.T, dir string) { newProject(t, dir, clone) },
		"migrate": func(t *testing.T, dir string) { mustMigrate(t, clone, newOperator(t, dir)) },
		"pin":     func(t *testing.T, dir string) { mustPin(t, clone, newPlainModule(t, dir)) },
		"upgrade from a commit": func(t *testing.T, dir string) {
			mustUpgrade(t, clone, newProject(t, dir, earlyCommit), noVersion)
		},
		"upgrade from 0.13.0": func(t *testing.T, dir string) {
			asEarlierRelease(t, clone, func() { newProject(t, dir, clone) })
			wantContains(t, readGoMod(t, dir), origin.Root+" "+untagged+" => ")
			mustUpgrade(t, clone, dir, noVersion)
		},
		"pin after go get has left the clone": func(t *testing.T, dir string) {
			asEarlierRelease(t, clone, func() { newProject(t, dir, clone) })
			runGo(t, dir, "get -u ./...")
			wantBuiltFrom(t, dir, latestRelease.Version, origin.Root)
			mustPin(t, clone, dir)
		},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			setUp(t, dir)
			writeFiles(t, dir, files{"main.go": importsAll})
			runGo(t, dir, "mod tidy")

			runGo(t, dir, "get -u ./...")
			runGo(t, dir, "mod tidy")
			wantBuiltFrom(t, dir, "clone")
			wantCloneComments(t, dir, 1)
		})
	}
}

// A clone counts as published only if it records a release at Wherry's module path. From there, and
// from a commit, "go get" moves a project as usual.
func TestOnlyAnUnpublishedCloneIsKept(t *testing.T) {
	publishAsThirdParty(t)
	withoutRecord := newClone(t, "clone")
	must(t, os.Remove(filepath.Join(withoutRecord.Checkout, releaseRecord)))
	releasedElsewhere := releasedAt(t, newClone(t, "clone"), "https://files.example.com/wherry")

	tests := map[string]struct {
		uses         origin.Origin
		wantSource   string
		wantComments int
	}{
		"no record":                  {uses: withoutRecord, wantSource: "clone", wantComments: 1},
		"release on another host":    {uses: releasedElsewhere, wantSource: "clone", wantComments: 1},
		"release at the module path": {uses: newPublishedClone(t, "clone"), wantSource: headOfMain.Version},
		"commit from a private host": {uses: earlyCommit, wantSource: headOfMain.Version},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			dir := newProject(t, t.TempDir(), tc.uses)

			runGo(t, dir, "get "+origin.Root+"@main")

			wantBuiltFrom(t, dir, tc.wantSource, origin.Root)
			wantCloneComments(t, dir, tc.wantComments)
		})
	}
}

// An upgrade widens the directives of an earlier release to all versions. Later commands then have
// nothing to change.
func TestUpgradeConvertsTheDirectivesOnce(t *testing.T) {
	publishAsThirdParty(t)
	top, clone := t.TempDir(), newClone(t, "clone")
	dir, deeper := filepath.Join(top, "one"), filepath.Join(top, "more", "two")
	asEarlierRelease(t, clone, func() {
		newProject(t, dir, clone)
		newProject(t, deeper, clone)
	})
	runGo(t, dir, "mod vendor")

	// Convert a vendored module on its own.
	mustUpgrade(t, clone, dir, noVersion)
	runGo(t, dir, "list -mod=vendor -deps .") // fails if vendor does not match go.mod

	// Convert the second module by way of a shared workspace.
	must(t, os.RemoveAll(filepath.Join(dir, "vendor")))
	runGo(t, top, "work init one more/two")
	mustUpgrade(t, clone, dir, noVersion)
	for _, dir := range []string{dir, deeper} {
		wantContains(t, readGoMod(t, dir), origin.Root+" => ", origin.Test+" => ")
		wantCloneComments(t, dir, 1)
		wantBuiltFrom(t, dir, "clone")
	}

	converted := readFiles(t, top)
	mustUpgrade(t, clone, dir, noVersion)
	mustPin(t, clone, dir)
	wantUnchanged(t, top, converted)
}

// The user's own comment on the same directive stays for as long as the directive does.
func TestLeavingTheCloneRemovesOnlyItsComment(t *testing.T) {
	publishAsThirdParty(t)
	clone := newClone(t, "clone")
	const userNote = "// Ask the platform team before you change this.\n"

	tests := map[string]struct {
		to         origin.Origin
		wantSource string
		wantNote   bool
	}{
		"release":         {to: latestRelease, wantSource: latestRelease.Version}, // needs no directive
		"commit":          {to: headOfMain, wantSource: headOfMain.Version, wantNote: true},
		"published clone": {to: newPublishedClone(t, "published"), wantSource: "published", wantNote: true},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			dir := newProject(t, t.TempDir(), clone)
			wantCloneComments(t, dir, 1)
			withNote := strings.Replace(readGoMod(t, dir), cloneComment, userNote+cloneComment, 1)
			writeFiles(t, dir, files{"go.mod": withNote})

			mustUpgrade(t, tc.to, dir, tc.to.Version)

			wantBuiltFrom(t, dir, tc.wantSource)
			goMod := readGoMod(t, dir)
			wantNotContains(t, goMod, "// Wherry", "wherry upgrade") // parts of the clone's comment
			if tc.wantNote {
				wantContains(t, goMod, userNote)
			}
		})
	}
}

func TestUndoLeavesNoCommentAboutTheClone(t *testing.T) {
	setUpProxyWithRuntimes(t)
	clone := newClone(t, "clone")

	for name, migrate := range map[string]func(t *testing.T, dir string){
		"migrated": func(t *testing.T, dir string) { mustMigrate(t, clone, dir) },
		"converted": func(t *testing.T, dir string) {
			asEarlierRelease(t, clone, func() { mustMigrate(t, clone, dir) })
			mustUpgrade(t, clone, dir, noVersion)
		},
	} {
		// After an edit, Undo reverts go.mod line by line instead of restoring the backup.
		for edited, note := range map[string]string{"unedited": "", "edited": "// My operator.\n"} {
			t.Run(name+" and "+edited, func(t *testing.T) {
				dir := newOldOperator(t)
				want := note + readGoMod(t, dir)
				migrate(t, dir)
				wantCloneComments(t, dir, 1)
				writeFiles(t, dir, files{"go.mod": note + readGoMod(t, dir)})

				mustUndo(t, dir)

				if got := readGoMod(t, dir); got != want {
					t.Errorf("go.mod after the undo:\n%s\nwant:\n%s", got, want)
				}
			})
		}
	}
}
