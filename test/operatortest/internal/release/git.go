// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package release

import (
	"context"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/wherry-dev/wherry/internal/shellword"
)

// The modes of entries in a git tree, apart from that of an ordinary file.
const (
	executableMode = "100755"
	symlinkMode    = "120000"
	submoduleMode  = "160000"
)

// A tree lists the files of a commit and its submodules. All paths are relative to repository.
type tree struct {
	repository        string
	files             map[string][]file // by the path of their submodule, or "" for the repository's own
	missingSubmodules []string
}

type file struct{ mode, object, path string }

// add adds the files of a commit of a submodule, or of the repository itself if submodule is "".
func (t *tree) add(ctx context.Context, submodule, commit string) error {
	entries, err := git(ctx, filepath.Join(t.repository, submodule), "", "ls-tree", "-r", "-z", commit)
	if err != nil {
		return fmt.Errorf("%w\nTo get the missing history, run git fetch in that directory, with --unshallow if it is a shallow clone. "+
			"On GitHub, give actions/checkout the option fetch-depth: 0", err)
	}

	for _, entry := range strings.FieldsFunc(entries, func(r rune) bool { return r == 0 }) {
		// An entry has the form "MODE TYPE OBJECT\tPATH".
		header, name, _ := strings.Cut(entry, "\t")
		fields := strings.Fields(header)
		f := file{mode: fields[0], object: fields[2], path: path.Join(submodule, name)}

		switch {
		case f.mode != submoduleMode:
			t.files[submodule] = append(t.files[submodule], f)
		case !exists(filepath.Join(t.repository, f.path, ".git")):
			t.missingSubmodules = append(t.missingSubmodules, f.path) // the build may not need it
		default:
			if err := t.add(ctx, f.path, f.object); err != nil {
				return err
			}
		}
	}
	return nil
}

// write creates the files below root, exactly as git stores them.
func (t *tree) write(ctx context.Context, root *os.Root) error {
	// Read the files in batches, so that a large repository need not fit into memory.
	const batchSize = 500

	for _, submodule := range slices.Sorted(maps.Keys(t.files)) {
		for batch := range slices.Chunk(t.files[submodule], batchSize) {
			if err := writeBatch(ctx, root, filepath.Join(t.repository, submodule), batch); err != nil {
				return err
			}
		}
	}
	return nil
}

// writeBatch creates files, which belong to the repository in dir, below root.
func writeBatch(ctx context.Context, root *os.Root, dir string, files []file) error {
	const advice = "If this is a partial clone, fetch the release's files first: git -C %s archive REVISION >/dev/null"

	var objects strings.Builder
	for _, f := range files {
		objects.WriteString(f.object + "\n")
	}
	output, err := git(ctx, dir, objects.String(), "cat-file", "--batch")
	if err != nil {
		return fmt.Errorf("%w\n"+advice, err, shellword.Quote(dir))
	}

	for _, f := range files {
		// Each object has the form "OBJECT blob SIZE\nCONTENT\n".
		header, rest, _ := strings.Cut(output, "\n")
		var size int
		if _, err := fmt.Sscanf(header, f.object+" blob %d", &size); err != nil || size >= len(rest) {
			return fmt.Errorf("git cannot read %s: %s\n"+advice, f.path, header, shellword.Quote(dir))
		}
		if err := f.write(root, rest[:size]); err != nil {
			return err
		}
		output = rest[size+1:]
	}
	return nil
}

func (f file) write(root *os.Root, content string) error {
	if err := root.MkdirAll(path.Dir(f.path), 0o700); err != nil {
		return err
	}

	switch f.mode {
	case symlinkMode:
		return root.Symlink(content, f.path)
	case executableMode:
		return root.WriteFile(f.path, []byte(content), 0o700)
	default:
		return root.WriteFile(f.path, []byte(content), 0o600)
	}
}

// git runs git in dir, and returns its standard output.
func git(ctx context.Context, dir, input string, args ...string) (string, error) {
	var stdout, stderr strings.Builder
	cmd := exec.CommandContext(ctx, "git", args...)
	cmd.Dir = dir
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(input), &stdout, &stderr

	// Without GIT_NO_LAZY_FETCH, git adds the objects that a partial clone lacks to the repository.
	cmd.Env = append(slices.DeleteFunc(cmd.Environ(), selectsRepository), "GIT_NO_LAZY_FETCH=1")

	if err := cmd.Run(); err != nil {
		return "", fmt.Errorf("git %s in %s: %w: %s", args[0], dir, err, strings.TrimSpace(stderr.String()))
	}
	return stdout.String(), nil
}

// selectsRepository reports whether an environment variable would make git ignore the repository in
// its working directory. A test inherits such variables if it runs in a git hook.
func selectsRepository(variable string) bool {
	name, _, _ := strings.Cut(variable, "=")
	return slices.Contains([]string{
		"GIT_DIR", "GIT_COMMON_DIR", "GIT_WORK_TREE", "GIT_IMPLICIT_WORK_TREE", "GIT_PREFIX", "GIT_INDEX_FILE",
		"GIT_OBJECT_DIRECTORY", "GIT_ALTERNATE_OBJECT_DIRECTORIES", "GIT_GRAFT_FILE", "GIT_SHALLOW_FILE",
	}, name)
}
