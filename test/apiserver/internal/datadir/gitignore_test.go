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

func TestGitSeesOnlyTheUsersFiles(t *testing.T) {
	const number = "0123456789abcdef"
	servers := []string{
		"LOCK", "identity.pem", "identity.pem." + number, "kubeconfig", "kubeconfig." + number,
		"log-" + number, "log-" + number + ".tmp", "snap-" + number, "snap-" + number + ".tmp",
	}
	users := []string{"kubeconfig.md", "log-of-yesterday.txt", "main.go", "mine/kubeconfig", "snap-1"}

	for name, c := range map[string]struct {
		own, visible string
		notes        int
	}{
		"no .gitignore":                  {visible: "a.out"},
		"own .gitignore without newline": {own: "*.out", visible: ".gitignore", notes: 1},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			must(t, os.Mkdir(filepath.Join(dir, "mine"), 0o700))
			for _, file := range slices.Concat(servers, users, []string{"a.out"}) {
				must(t, os.WriteFile(filepath.Join(dir, file), nil, 0o600))
			}
			if c.own != "" {
				must(t, os.WriteFile(filepath.Join(dir, ".gitignore"), []byte(c.own), 0o600))
			}

			if notes := append(HideFromGit(dir), HideFromGit(dir)...); len(notes) != c.notes {
				t.Errorf("two starts gave the notes %q, want %d", notes, c.notes)
			}

			must(t, exec.CommandContext(t.Context(), "git", "init", dir).Run())
			out, err := exec.CommandContext(t.Context(), "git", "-C", dir, "ls-files", "--others", "--exclude-per-directory=.gitignore").Output()
			must(t, err)
			if got, want := strings.Fields(string(out)), append([]string{c.visible}, users...); !slices.Equal(got, want) {
				t.Errorf("git sees %q, want %q", got, want)
			}
		})
	}
}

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

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
