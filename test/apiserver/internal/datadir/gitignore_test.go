// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package datadir

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// HideFromGit keeps the server's data and credentials out of commits. It must not hide the user's
// files in the same directory, even if their names are similar.
func TestGitSeesOnlyTheUsersFiles(t *testing.T) {
	const number = "0123456789abcdef"
	serverFiles := []string{
		"LOCK", "identity.pem", "identity.pem." + number, "kubeconfig", "kubeconfig." + number,
		"log-" + number, "log-" + number + ".tmp", "snap-" + number, "snap-" + number + ".tmp",
	}
	userFiles := []string{"kubeconfig.md", "log-of-yesterday.txt", "main.go", "mine/kubeconfig", "snap-1"}

	tests := map[string]struct {
		userGitignore string
		wantUntracked []string
		wantNotes     int
	}{
		"no .gitignore": {wantUntracked: append([]string{"a.out"}, userFiles...)},
		"own .gitignore without newline": {
			userGitignore: "*.out", // must still hide a.out after lines are appended
			wantUntracked: append([]string{".gitignore"}, userFiles...),
			wantNotes:     1,
		},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			must(t, os.Mkdir(filepath.Join(dir, "mine"), 0o700))
			for _, file := range slices.Concat(serverFiles, userFiles, []string{"a.out"}) {
				must(t, os.WriteFile(filepath.Join(dir, file), nil, 0o600))
			}
			if tc.userGitignore != "" {
				must(t, os.WriteFile(filepath.Join(dir, ".gitignore"), []byte(tc.userGitignore), 0o600))
			}

			notes := HideFromGit(dir)
			notes = append(notes, HideFromGit(dir)...) // a second start must not repeat the note

			if len(notes) != tc.wantNotes {
				t.Errorf("notes = %q, want %d of them", notes, tc.wantNotes)
			}
			if got := untrackedFiles(t, dir); !slices.Equal(got, tc.wantUntracked) {
				t.Errorf("untracked files = %q, want %q", got, tc.wantUntracked)
			}
		})
	}
}

// A .gitignore that is a symbolic link may be shared, so HideFromGit warns instead of editing it.
func TestLinkedGitignoreIsLeftAlone(t *testing.T) {
	dir, target := t.TempDir(), filepath.Join(t.TempDir(), "shared")
	must(t, os.WriteFile(target, []byte("mine"), 0o600))
	must(t, os.Symlink(target, filepath.Join(dir, ".gitignore")))

	if notes := HideFromGit(dir); len(notes) != 1 || !strings.Contains(notes[0], "do not commit") {
		t.Errorf("got the notes %q, want one warning", notes)
	}
	if text, err := os.ReadFile(target); string(text) != "mine" {
		t.Errorf("the target has %q, %v; want mine", text, err)
	}
}

// untrackedFiles makes dir a git repository, and returns the files that git does not ignore.
func untrackedFiles(t *testing.T, dir string) []string {
	t.Helper()
	must(t, exec.CommandContext(t.Context(), "git", "init", dir).Run())
	out, err := exec.CommandContext(t.Context(),
		"git", "-C", dir, "ls-files", "--others", "--exclude-per-directory=.gitignore").Output()
	must(t, err)
	return strings.Fields(string(out))
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
