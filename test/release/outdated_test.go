// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build unix

package main

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"
)

const (
	// outdatedRelease is release 0.23.0, whose scaffold the current command does not merge.
	outdatedRelease = "dbf2ef99"
	// bridgeRelease is release 0.26.0, to which the current command leaves such a scaffold.
	bridgeRelease = "ca971435"
)

// For a scaffold that is too old, wherry upgrade changes nothing, and prints commands that let an
// earlier release merge it first. They must work as printed, whatever spaces the paths contain.
//
// This test is not parallel, because it would share Go's clone of the module path with TestPublished.
func TestOutdatedScaffold(t *testing.T) {
	if testing.Short() {
		t.Skip("compiling three releases takes minutes, and needs zsh")
	}
	path := pathWithTools(t)
	repo := cloneWithHistory(t)

	t.Run("Clone", func(t *testing.T) {
		u := withSpacedCache(t, newUser(t, ""), path)
		const install = "go -C cmd/wherry install"
		u.run(t, repo, "git switch --quiet --detach "+outdatedRelease+" && "+install)
		project := newOutdatedProject(t, u)
		u.run(t, repo, "git switch --quiet main && "+install)

		followPrintedCommands(t, u, project, "zsh -f")

		source := u.run(t, project, "go list -m -f '{{.Dir}}' "+root)
		contains(t, source, filepath.Join("my clones", "wherry")+"\n")
		equal(t, "changes to the clone", mustGit(t, repo, "status", "--porcelain", "--ignored"), "")
	})

	t.Run("Published", func(t *testing.T) {
		commitOf := func(name string) string { return mustGit(t, repo, "rev-parse", name)[:12] }
		forgetAfterwards(t, commitOf(outdatedRelease), commitOf(bridgeRelease), commitOf("main"))
		u := withSpacedCache(t, userOfGit(t, repo), path)
		u.run(t, u.home, "go install "+root+"/cmd/wherry@"+outdatedRelease)
		project := newOutdatedProject(t, u)
		u.run(t, u.home, "go install "+root+"/cmd/wherry@latest")

		followPrintedCommands(t, u, project, "sh")

		contains(t, u.run(t, project, "go list -m "+root), commitOf("main"))
	})
}

// cloneWithHistory returns a repository that has this checkout's files on the branch main, and its
// earlier commits on another branch.
func cloneWithHistory(t *testing.T) string {
	repo := filepath.Join(t.TempDir(), "my clones", "wherry")
	must(t, os.Mkdir(filepath.Dir(repo), 0o755))
	must(t, os.Rename(clone(t), repo))
	mustGit(t, repo, "branch", "-M", "main")
	mustGit(t, repo, "fetch", "--quiet", "--no-tags", repoRoot(t), "HEAD:refs/heads/history")
	return repo
}

// withSpacedCache gives u a cache directory with a space, the programs in path, and a name for
// commits.
func withSpacedCache(t *testing.T, u *user, path string) *user {
	u.env = append(u.env,
		"XDG_CACHE_HOME="+filepath.Join(t.TempDir(), "my cache"),
		"PATH="+filepath.Join(u.home, "bin")+":"+path,
		"GIT_AUTHOR_NAME=a", "GIT_AUTHOR_EMAIL=a@a.invalid", "GIT_COMMITTER_NAME=a", "GIT_COMMITTER_EMAIL=a@a.invalid")
	return u
}

// newOutdatedProject creates a project with the wherry command that u has installed, commits an
// edit to its scaffold, and returns its directory.
func newOutdatedProject(t *testing.T, u *user) string {
	parent := t.TempDir()
	u.run(t, parent, `wherry new "our team's/backup" --module example.com/backup --group storage.example.com --kind Backup`)

	project := filepath.Join(parent, "our team's", "backup")
	insertBefore(t, filepath.Join(project, "Makefile"), "\nlint:", "\nhello:\n\t@echo mine\n")
	mustGit(t, project, "commit", "--quiet", "--all", "--message", "Make it mine")
	return project
}

// printedCommands matches the indented block in the refusal.
var printedCommands = regexp.MustCompile(`(?m)(^  .*\n)+`)

// followPrintedCommands upgrades an outdated project as wherry upgrade says, and runs the printed
// commands with shell.
func followPrintedCommands(t *testing.T, u *user, project, shell string) {
	refusal := u.run(t, project, "! wherry upgrade --scaffold")
	t.Log(refusal)
	contains(t, refusal, "nothing was changed: the project's scaffold is older than Wherry 0.26.0")
	equal(t, "the refusal without --scaffold", u.run(t, project, "! wherry upgrade"), refusal)
	equal(t, "changes after the refusals", mustGit(t, project, "status", "--porcelain"), "")

	write(t, filepath.Join(u.home, "printed"), printedCommands.FindString(refusal))
	paste := shell + " printed"

	// As the refusal announces, the earlier release first asks for a rename. The commands stop there.
	contains(t, u.run(t, u.home, "! "+paste), "Delete or rename your target")
	equal(t, "the last commit", mustGit(t, project, "log", "-1", "--format=%s"), "Make it mine")
	u.run(t, project, `perl -pi -e 's/\buninstall\b/delete-crds/' Makefile && git commit --all --message Rename`)

	contains(t, u.run(t, u.home, paste), "It builds.")
	equal(t, "uncommitted changes after the commands", mustGit(t, project, "status", "--porcelain"), "")

	contains(t, u.run(t, project, "wherry upgrade --scaffold"), "It builds.")

	// The project has kept its edit, and runs the program that has replaced its old scripts. It no
	// longer needs anything in the cache directory.
	u.run(t, project, `rm -rf "$XDG_CACHE_HOME/wherry-0.26.0"`)
	contains(t, u.run(t, project, "make hello && make --dry-run undeploy"), "mine", "ship undeploy")
	u.run(t, project, "test ! -e hack/make/namespace-tool.sh && go list -deps -test ./... tool")
}
