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
	"github.com/wherry-dev/wherry/cmd/wherry/internal/project"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/scaffold"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/tool"
)

var errNoBase = errors.New("there is no base for a merge: the project has neither " + scaffold.BaseFile +
	" nor the unchanged commit that wherry new made.\n" +
	"In a shallow clone, run git fetch --unshallow and repeat the command.\n" +
	"Otherwise, run wherry upgrade, and copy what you want from the differences above. " +
	"They compare your project with one that has only your first kind, so keep the lines for the others.\n" +
	"For later upgrades, also copy " + scaffold.BaseFile + " from a new project with the same names")

// amendedAdvice is shown whenever the project's first commit serves as the merge base. If the user
// has amended that commit, the merge can undo their edits, and firstCommit cannot always detect
// this (for example, after git commit --amend --reset-author).
const amendedAdvice = "The base of this merge was the commit that wherry new made. " +
	"If you have amended that commit with your own edits, the merge may have undone them, so check git diff."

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

// firstCommit returns the scaffold as it was in the commit that wherry new made for the named
// project. This is the merge base for projects that keep no copy of their scaffold. It returns
// errNoBase if the history has no such commit, or if the commit appears to have been amended.
func (r repository) firstCommit(ctx context.Context, name string) (scaffold.Base, error) {
	roots, err := r.list(ctx, "log", "-z", "--max-parents=0", "--no-show-signature", "--format=%H %at %ct %B", "HEAD", "--")
	if err != nil {
		return nil, err
	}

	for _, root := range roots {
		// The fields are the hash, the author time, the commit time and the message.
		//
		// If the two times differ, the commit was amended or squashed. It may then contain the
		// user's edits, which the merge would mistake for the old scaffold and undo.
		fields := strings.SplitN(root, " ", 4)
		if subject, _, _ := strings.Cut(fields[3], "\n"); subject != scaffold.FirstCommit || fields[1] != fields[2] {
			continue
		}

		base, err := r.filesOf(ctx, fields[0])
		if err != nil {
			return nil, err
		}

		// Check the name, because a repository can contain the histories of several projects.
		config, err := project.ParseConfig(base[project.ConfigFile])
		if err == nil && config.Name() == name {
			return base, nil
		}
	}
	return nil, errNoBase
}

// filesOf returns the scaffold's files in commit. It reads them from the root of the tree, because
// the project may have been moved to a subdirectory since.
func (r repository) filesOf(ctx context.Context, commit string) (scaffold.Base, error) {
	names, err := r.list(ctx, "ls-tree", "-r", "-z", "--full-tree", "--name-only", commit)
	if err != nil {
		return nil, err
	}

	base := scaffold.Base{}
	for _, name := range names {
		if !scaffold.InBase(name) && name != scaffold.BaseFile {
			continue
		}
		base[name], err = tool.Command(ctx, r.dir, "git", "cat-file", "blob", commit+":"+name).Output()
		if err != nil {
			return nil, fmt.Errorf("read %s of commit %s: %w", name, commit, err)
		}
	}
	if base[scaffold.BaseFile] == nil {
		return base, nil
	}

	// If the commit includes a scaffold.BaseFile, prefer the scaffold recorded there, which is free of
	// user edits even if the commit was amended.
	record, err := scaffold.ParseRecord(base[scaffold.BaseFile])
	return record.Base, err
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
