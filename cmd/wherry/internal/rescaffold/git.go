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
	"They are to a project with only your first kind, so keep the lines for the others.\n" +
	"For later upgrades, also copy " + scaffold.BaseFile + " from a new project with the same names")

// amendedAdvice is for a commit that firstCommit cannot tell from the original, as after git commit --amend --reset-author.
const amendedAdvice = "The base of this merge was the commit that wherry new made. " +
	"If you have amended that commit with your own edits, the merge may have undone them, so check git diff."

// A repository is the git repository that a project is in. Names are relative to the project.
type repository struct{ dir string }

// list returns the entries that a git command prints with -z.
func (r repository) list(ctx context.Context, args ...string) ([]string, error) {
	out, err := tool.Run(ctx, r.dir, "git", args...)
	return strings.FieldsFunc(out, func(c rune) bool { return c == 0 }), err
}

// checkClean returns an error if the project has changes that are not committed. Those that a plain wherry upgrade leaves do not count,
// and neither does the rest of a larger repository.
func (r repository) checkClean(ctx context.Context) error {
	_, err := tool.Run(ctx, r.dir, "git", "rev-parse", "--show-toplevel")
	if err != nil {
		return fmt.Errorf("the project must be committed to a git repository, so that you can take the merge back: %w", err)
	}
	changed, err := r.list(ctx, "--no-optional-locks", "status", "--porcelain", "-z", "--no-renames", "--untracked-files=normal",
		"--", ".", ":!go.mod", ":!go.sum", ":!go.work", ":!go.work.sum", ":!vendor")
	if err != nil {
		return err
	}
	for i, entry := range changed {
		_, name, _ := strings.Cut(strings.TrimSpace(entry), " ") // the status comes first
		changed[i] = strings.TrimSpace(name)
	}
	return change.Refusal("the merge needs a clean work tree; commit or stash these first:", changed)
}

// checkTracked returns an error if git could not restore one of the files, because it is ignored or is behind a symbolic link.
func (r repository) checkTracked(ctx context.Context, names []string) error {
	tracked, err := r.list(ctx, "ls-files", "-z")
	if err != nil {
		return err
	}
	return change.Refusal("git could not take back a merge into these; commit each as a regular file, or move it away:",
		slices.DeleteFunc(names, func(name string) bool {
			info, missing := os.Lstat(filepath.Join(r.dir, name))
			return missing != nil || info.Mode().IsRegular() && slices.Contains(tracked, name)
		}))
}

// firstCommit returns the files of the commit that wherry new made for the project of this name, or errNoBase.
func (r repository) firstCommit(ctx context.Context, name string) (scaffold.Base, error) {
	roots, err := r.list(ctx, "log", "-z", "--max-parents=0", "--no-show-signature", "--format=%H %at %ct %B", "HEAD", "--")
	if err != nil {
		return nil, err
	}
	for _, root := range roots {
		// An amended or squashed commit may have the user's edits, which the merge would take for the old scaffold and undo. Such a
		// commit has two different times.
		fields := strings.SplitN(root, " ", 4)
		if subject, _, _ := strings.Cut(fields[3], "\n"); subject != scaffold.FirstCommit || fields[1] != fields[2] {
			continue
		}
		base, err := r.filesOf(ctx, fields[0])
		if err != nil {
			return nil, err
		}
		config, err := project.ParseConfig(base[project.ConfigFile])
		if err == nil && config.Name() == name { // a repository may have the histories of several projects
			return base, nil
		}
	}
	return nil, errNoBase
}

// filesOf returns the Base at the top of a commit. The project may have been moved since.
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
	record, err := scaffold.ParseRecord(base[scaffold.BaseFile]) // unlike the files, it has no amended edits
	return record.Base, err
}

// mergeText returns the three-way merge of a file, and whether that is free of conflicts. It overwrites files in scratch.
func mergeText(ctx context.Context, scratch string, own, base, fresh []byte) (merged []byte, clean bool, err error) {
	names := []string{"yours", "old scaffold", "new scaffold"} // they are the labels of the markers
	for i, text := range [][]byte{own, base, fresh} {
		err := os.WriteFile(filepath.Join(scratch, names[i]), text, 0o600)
		if err != nil {
			return nil, false, err
		}
	}
	// Only with the old lines can the user see what the scaffold has changed.
	_, err = tool.Run(ctx, scratch, "git", append([]string{"merge-file", "--diff3"}, names...)...)
	const mostConflicts = 127 // the exit status is their number
	if status := exitStatus(err); status < 0 || status > mostConflicts {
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

// exitStatus returns that of a program, or -1 if it has not ended by itself.
func exitStatus(err error) int {
	if err == nil {
		return 0
	}
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return exit.ExitCode()
	}
	return -1
}
