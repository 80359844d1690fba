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

// cloneComment is a part of the comment that go.mod has for an unpublished checkout.
const cloneComment = "// Wherry comes from this directory"

// publishAsThirdParty serves releases under Wherry's module path from a proxy on loopback.
func publishAsThirdParty(t *testing.T) {
	t.Helper()
	server := httptest.NewServer(http.FileServer(http.Dir(publishWherry(t))))
	t.Cleanup(server.Close)
	t.Setenv("GOPROXY", server.URL)

	// With any value of GONOPROXY or GOPRIVATE, go get -u finds no versions of a replaced module.
	// It would then keep the clone for the wrong reason.
	t.Setenv("GOENV", "off")
	t.Setenv("GONOPROXY", "")
	t.Setenv("GOPRIVATE", "")
}

// wantComments checks how often the go.mod in dir has cloneComment.
func wantComments(t *testing.T, dir string, want int) {
	t.Helper()
	mod := read(t, dir)["go.mod"]
	if got := strings.Count(mod, cloneComment); got != want {
		t.Errorf("go.mod has the comment %d times, want %d:\n%s", got, want, mod)
	}
}

// asEarlierRelease runs command so that it writes what 0.13.0 wrote for an unpublished clone:
// replace directives for one version, without a comment. A published clone still gets those.
func asEarlierRelease(t *testing.T, clone origin.Origin, command func()) {
	t.Helper()
	releasedAt(t, clone, "https://"+origin.Root+"/releases/download")
	command()
	write(t, clone.Checkout, files{releaseRecord: "{}\n"})
}

func TestGoGetKeepsAnUnpublishedClone(t *testing.T) {
	publishAsThirdParty(t)
	clone := workingTree(t, "clone", "")

	for name, setUp := range map[string]func(t *testing.T, dir string){
		"new":     func(t *testing.T, dir string) { newProject(t, dir, clone) },
		"migrate": func(t *testing.T, dir string) { run(t, clone, operator(t, dir)) },
		"pin":     func(t *testing.T, dir string) { mustPin(t, clone, service(t, dir)) },
		"upgrade from a commit": func(t *testing.T, dir string) {
			mustUpgrade(t, clone, newProject(t, dir, earlyCommit), "")
		},
		"upgrade from 0.13.0": func(t *testing.T, dir string) {
			asEarlierRelease(t, clone, func() { newProject(t, dir, clone) })
			contains(t, read(t, dir)["go.mod"], origin.Root+" "+untagged+" => ")
			mustUpgrade(t, clone, dir, "")
		},
		"pin after go get has left the clone": func(t *testing.T, dir string) {
			asEarlierRelease(t, clone, func() { newProject(t, dir, clone) })
			goIn(t, dir, "get -u ./...")
			wantCode(t, dir, latestRelease.Version, origin.Root)
			mustPin(t, clone, dir)
		},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			setUp(t, dir)
			goIn(t, write(t, dir, files{"main.go": importsAll}), "mod tidy")

			goIn(t, dir, "get -u ./...")
			goIn(t, dir, "mod tidy")
			wantCode(t, dir, "clone")
			wantComments(t, dir, 1)
		})
	}
}

func TestOnlyAnUnpublishedCloneIsKept(t *testing.T) {
	publishAsThirdParty(t)
	withoutRecord := workingTree(t, "clone", "")
	must(t, os.Remove(filepath.Join(withoutRecord.Checkout, releaseRecord)))

	for name, c := range map[string]struct {
		from     origin.Origin
		want     string
		comments int
	}{
		"no record":                  {withoutRecord, "clone", 1},
		"release on another host":    {releasedAt(t, workingTree(t, "clone", ""), "https://files.example.com/wherry"), "clone", 1},
		"release at the module path": {publishedTree(t, "clone"), headOfMain.Version, 0},
		"commit from a private host": {earlyCommit, headOfMain.Version, 0},
	} {
		t.Run(name, func(t *testing.T) {
			dir := newProject(t, t.TempDir(), c.from)
			goIn(t, dir, "get "+origin.Root+"@main")
			wantCode(t, dir, c.want, origin.Root)
			wantComments(t, dir, c.comments)
		})
	}
}

func TestUpgradeConvertsTheDirectivesOnce(t *testing.T) {
	publishAsThirdParty(t)
	top, clone := t.TempDir(), workingTree(t, "clone", "")
	dir, deeper := filepath.Join(top, "one"), filepath.Join(top, "more", "two")
	asEarlierRelease(t, clone, func() {
		newProject(t, dir, clone)
		newProject(t, deeper, clone)
	})
	goIn(t, dir, "mod vendor")

	// Convert a vendored module on its own, and then the rest of its new workspace.
	mustUpgrade(t, clone, dir, "")
	goIn(t, dir, "list -mod=vendor -deps .")
	must(t, os.RemoveAll(filepath.Join(dir, "vendor")))
	goIn(t, top, "work init one more/two")
	mustUpgrade(t, clone, dir, "")
	for _, dir := range []string{dir, deeper} {
		contains(t, read(t, dir)["go.mod"], origin.Root+" => ", origin.Test+" => ")
		wantComments(t, dir, 1)
		wantCode(t, dir, "clone")
	}

	converted := read(t, top)
	mustUpgrade(t, clone, dir, "")
	mustPin(t, clone, dir)
	unchanged(t, top, converted)
}

func TestLeavingTheCloneRemovesOnlyItsComment(t *testing.T) {
	publishAsThirdParty(t)
	clone := workingTree(t, "clone", "")
	const note = "// Ask the platform team before you change this.\n"

	for name, c := range map[string]struct {
		to        origin.Origin
		want      string
		keepsNote bool // a release needs no directive, and the note goes with its line
	}{
		"release":                    {latestRelease, latestRelease.Version, false},
		"commit from a private host": {headOfMain, headOfMain.Version, true},
		"published clone":            {publishedTree(t, "published"), "published", true},
	} {
		t.Run(name, func(t *testing.T) {
			dir := newProject(t, t.TempDir(), clone)
			wantComments(t, dir, 1)
			write(t, dir, files{"go.mod": strings.Replace(read(t, dir)["go.mod"], cloneComment, note+cloneComment, 1)})

			mustUpgrade(t, c.to, dir, c.to.Version)
			wantCode(t, dir, c.want)
			mod := read(t, dir)["go.mod"]
			if got := strings.Replace(mod, note, "", 1); strings.Contains(got, "// Wherry") || strings.Contains(got, "wherry upgrade") {
				t.Errorf("go.mod still has a part of the comment:\n%s", mod)
			}
			if c.keepsNote {
				contains(t, mod, note)
			}
		})
	}
}

func TestUndoLeavesNoCommentAboutTheClone(t *testing.T) {
	publishRuntimes(t)
	clone := workingTree(t, "clone", "")

	for name, migrate := range map[string]func(t *testing.T, dir string){
		"migrated": func(t *testing.T, dir string) { run(t, clone, dir) },
		"converted": func(t *testing.T, dir string) {
			asEarlierRelease(t, clone, func() { run(t, clone, dir) })
			mustUpgrade(t, clone, dir, "")
		},
		"record lost": func(t *testing.T, dir string) {
			run(t, clone, dir)
			must(t, os.Remove(filepath.Join(dir, recordFile)))
		},
	} {
		// After an edit, Undo reverts go.mod line by line instead of restoring the backup.
		for edited, note := range map[string]string{"unedited": "", "edited": "// My operator.\n"} {
			t.Run(name+" and "+edited, func(t *testing.T) {
				dir := oldOperator(t)
				want := note + read(t, dir)["go.mod"]
				migrate(t, dir)
				wantComments(t, dir, 1)

				undo(t, write(t, dir, files{"go.mod": note + read(t, dir)["go.mod"]}))
				if got := read(t, dir)["go.mod"]; got != want {
					t.Errorf("got\n%s\nwant\n%s", got, want)
				}
			})
		}
	}
}
