// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build linux

package program_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// wantNoRoom runs the program with a limit for file sizes. It must fail, and name dir and the remedy.
func wantNoRoom(t *testing.T, blocks, dir string, args ...string) {
	t.Helper()
	self := command(t, args...)
	cmd := exec.Command("sh", append([]string{"-c", `ulimit -f "$0" && exec "$@"`, blocks}, self.Args...)...)
	cmd.Env = self.Env
	out, err := cmd.CombinedOutput()
	if text := string(out); err == nil || !strings.Contains(text, "a file in "+dir+" ") || !strings.Contains(text, "raise that limit") {
		t.Errorf("%v with a limit of %s blocks: got %v and %q, want an error with the directory and the remedy", args, blocks, err, out)
	}
}

func TestStartWithoutRoom(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	for _, blocks := range []string{"0", "100"} {
		wantNoRoom(t, blocks, dir, "--data-dir", dir, "exec", "--", "true")
	}

	start(t, "--data-dir", dir)
}

func TestRepairWithoutRoom(t *testing.T) {
	dir, parent := soundFolder(t), t.TempDir()
	must(t, os.WriteFile(filepath.Join(dir, "log-0000000000000001"), []byte("junk"), 0o600))
	to := filepath.Join(parent, "new", "data")

	for target, args := range map[string][]string{to: {"repair", "--data-dir", dir, "--to", to}, dir: {"repair", "--data-dir", dir}} {
		for _, blocks := range []string{"0", "100"} {
			wantNoRoom(t, blocks, target, args...)
		}
	}
	if left, err := os.ReadDir(parent); err != nil || len(left) > 0 {
		t.Errorf("the failed repairs have left %v (%v), want nothing", left, err)
	}

	for _, args := range [][]string{{"--to", to}, nil} {
		if out, err := command(t, append([]string{"repair", "--data-dir", dir}, args...)...).CombinedOutput(); err != nil {
			t.Errorf("repair %v with enough room: %v: %s", args, err, out)
		}
	}
}
