// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rescaffold

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/change"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/tool"
)

// A repository is the git repository that contains a project. Names are relative to the project.
type repository struct{ dir string }

// list runs git with args, which must include -z, and returns the NUL-separated entries.
func (r repository) list(ctx context.Context, args ...string) ([]string, error) {
	out, err := tool.Run(ctx, r.dir, "git", args...)
	return strings.FieldsFunc(out, func(c rune) bool { return c == 0 }), err
}

// checkClean returns an error if the project has uncommitted changes. It ignores the module files
// that a plain wherry upgrade changes, and anything outside the project's directory.
func (r repository) checkClean(ctx context.Context) error {
	_, err := tool.Run(ctx, r.dir, "git", "rev-parse", "--show-toplevel")
	if err != nil {
		return fmt.Errorf("the project must be committed to a git repository, so that you can undo the merge: %w", err)
	}

	changed, err := r.list(ctx, "--no-optional-locks", "status", "--porcelain", "-z", "--no-renames", "--untracked-files=normal",
		"--", ".", ":!go.mod", ":!go.sum", ":!go.work", ":!go.work.sum", ":!vendor")
	if err != nil {
		return err
	}
	for i, entry := range changed {
		_, name, _ := strings.Cut(strings.TrimSpace(entry), " ") // drop the status code
		changed[i] = strings.TrimSpace(name)
	}
	return change.Refusal("the merge needs a clean work tree; commit or stash these first:", changed)
}

// checkTracked returns an error if git could not restore one of the named files after the merge,
// because the file is ignored or is behind a symbolic link. Files that do not exist yet are fine.
func (r repository) checkTracked(ctx context.Context, names []string) error {
	tracked, err := r.list(ctx, "ls-files", "-z")
	if err != nil {
		return err
	}

	return change.Refusal("these files are untracked or not regular files, so a merge could not be undone; "+
		"commit each as a regular file, or move it away:",
		slices.DeleteFunc(names, func(name string) bool {
			info, statErr := os.Lstat(filepath.Join(r.dir, name))
			if statErr != nil {
				return true
			}
			return info.Mode().IsRegular() && slices.Contains(tracked, name)
		}))
}

// untracked returns the named files that exist but are untracked, split by whether git ignores
// them. names must not be empty.
func (r repository) untracked(ctx context.Context, names []string) (visible, ignored []string, err error) {
	others := []string{"ls-files", "-z", "--others", "--exclude-standard"}
	visible, err = r.list(ctx, slices.Concat(others, []string{"--"}, names)...)
	if err != nil {
		return nil, nil, err
	}

	ignored, err = r.list(ctx, slices.Concat(others, []string{"--ignored", "--"}, names)...)
	return visible, ignored, err
}

// mergeText applies the changes between base and fresh to own, the user's file, with git
// merge-file. It returns the result, and whether it is free of conflicts. It overwrites files in
// the directory scratch.
func mergeText(ctx context.Context, scratch string, own, base, fresh []byte) (merged []byte, clean bool, err error) {
	// git uses the file names to label the conflict markers.
	names := []string{"yours", "old scaffold", "new scaffold"}
	for i, text := range [][]byte{own, base, fresh} {
		err := os.WriteFile(filepath.Join(scratch, names[i]), text, 0o600)
		if err != nil {
			return nil, false, err
		}
	}

	// --diff3 includes the old lines in each conflict, so the user can see what the scaffold changed.
	_, err = tool.Run(ctx, scratch, "git", append([]string{"merge-file", "--diff3"}, names...)...)
	const maxConflicts = 127 // up to this value, the exit status is the number of conflicts
	if status := exitStatus(err); status < 0 || status > maxConflicts {
		return nil, false, cmp.Or(context.Cause(ctx), err)
	}
	clean = err == nil

	merged, err = os.ReadFile(filepath.Join(scratch, names[0]))
	return merged, clean, err
}

// diff prints the differences between two directories in dir.
func diff(ctx context.Context, out io.Writer, dir, from, to string) error {
	text, err := tool.Run(ctx, dir, "git", "diff", "--no-index", "--no-prefix", "--no-renames", "--no-ext-diff", "--no-color", from, to)
	if exitStatus(err) != 1 { // 1 means that they differ
		return err
	}
	_, err = fmt.Fprintln(out, text)
	return err
}

// exitStatus returns the exit status of a command that returned err, or -1 if the command did not
// start or was killed.
func exitStatus(err error) int {
	if err == nil {
		return 0
	}
	if exitErr, ok := errors.AsType[*exec.ExitError](err); ok {
		return exitErr.ExitCode()
	}
	return -1
}
