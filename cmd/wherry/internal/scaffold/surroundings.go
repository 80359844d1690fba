// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package scaffold

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/draft"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/tool"
)

// surroundings describes the git repository and the Go workspace that enclose a new project.
type surroundings struct {
	// repository describes the enclosing git repository, for use in messages. It is empty if the
	// project needs its own repository.
	repository string
	// ignored lists the files that the project needs, but that the enclosing repository ignores.
	ignored []string
	// workspace is the path of a go.work file that applies to the project but does not include it,
	// which makes go commands fail there. It is empty if there is no such file.
	workspace string
}

// findSurroundings returns the surroundings of the project in dir, which must not have its own git
// repository yet.
func findSurroundings(ctx context.Context, dir string) surroundings {
	found := surroundings{repository: outerRepository(ctx, dir)}
	if w := tool.FindWorkspace(ctx, dir); !w.InUse {
		found.workspace = w.File
	}
	return found
}

// outerRepository describes the git repository that contains dir, or returns "" if there is none.
// It disregards a repository that ignores the project, and one rooted at the home directory, which
// presumably holds dotfiles.
func outerRepository(ctx context.Context, dir string) string {
	root, err := tool.Run(ctx, dir, "git", "rev-parse", "--show-toplevel")
	if err != nil && strings.Contains(err.Error(), "safe.directory") {
		// git has found a repository, but refuses to use it because of its owner.
		return "a git repository owned by another user"
	}

	home, _ := os.UserHomeDir() // on error, home is empty and matches nothing
	if err != nil || tool.SameFile(root, home) {
		return ""
	}

	_, err = tool.Run(ctx, dir, "git", "check-ignore", "--quiet", "go.mod")
	if isIgnored := err == nil; isIgnored {
		return ""
	}
	return "the git repository " + root
}

// neededFiles returns git pathspecs for the files that a clone of a new project needs: the draft's
// files and the output of go mod tidy and make generate. They are listed explicitly because
// unrelated files, such as an editor's, may appear while the command runs.
func neededFiles(files *draft.Draft) []string {
	written := slices.DeleteFunc(files.Written(), func(name string) bool { return name == "AGENTS.md" })
	return append(written, "go.sum", "api/*/zz_generated.deepcopy.go", "config/crd/bases/*.yaml",
		"config/rbac/role.yaml", "config/webhook/manifests.yaml")
}

// ignoredFiles returns the needed files in dir that git ignores. For example, the pattern "make" in
// the user's global ignore file would hide the scripts in hack/make.
func ignoredFiles(ctx context.Context, dir string, needed []string) []string {
	// Ignore the error: git refuses to run in a repository owned by another user.
	args := append([]string{"ls-files", "--others", "--ignored", "--exclude-standard", "--"}, needed...)
	names, _ := tool.Run(ctx, dir, "git", args...)
	return strings.Fields(names) // the scaffold's file names have no spaces
}

// notes returns any messages for the user about the repository and workspace that enclose dir.
func (s surroundings) notes(dir string) string {
	notes := ""
	if s.repository != "" {
		notes += fmt.Sprintf("\nThe project is in %s. Nothing was staged or committed.\n", s.repository)
	}
	if len(s.ignored) > 0 {
		notes += fmt.Sprintf("\nwarning: git ignores these files, which the project needs. Add them before you commit:\n"+
			"  git -C %s add --force %s\n", tool.Quote(dir), strings.Join(s.ignored, " "))
	}
	if s.workspace != "" {
		notes += fmt.Sprintf("\nThe go command uses %s there, so the project must join that workspace.\n"+
			"Wherry will then replace controller-runtime in the workspace's other modules too.\n"+
			"To stay out of the workspace, replace the second command below with: export GOWORK=off\n", s.workspace)
	}
	return notes
}

// steps returns the command lines that the user must run in the project before any others.
func (s surroundings) steps() string {
	if s.workspace == "" {
		return ""
	}
	return "  go work use .\n"
}
