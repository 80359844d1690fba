// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package program_test

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// awkwardName is a directory name with characters that are special to shells and to make. The
// commands that the server suggests to its user must quote it correctly.
const awkwardName = `Ann's  "My Projects" (2) [old] $HOME & #1!`

// lastLineUnderMake runs the server in dir as "make run" does, and returns its last line of output.
func lastLineUnderMake(t *testing.T, dir string, args ...string) string {
	t.Helper()
	cmd := command(t, args...)
	cmd.Dir = dir
	cmd.Env = append(cmd.Env, "WHERRY_APISERVER_STARTED_BY=make run")
	out, err := cmd.CombinedOutput()
	t.Logf("%v: %s", err, out)
	lines := strings.Split(strings.TrimSpace(string(out)), "\n")
	return lines[len(lines)-1]
}

// makeDataVariable runs a "make run" command line in a shell, and returns the value of DATA that
// the Makefile sees. That is "default" if the command line does not set it.
func makeDataVariable(t *testing.T, line string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "sh", "-c", line)
	cmd.Dir = t.TempDir()
	cmd.Env = []string{"PATH=" + os.Getenv("PATH")}
	must(t, os.WriteFile(filepath.Join(cmd.Dir, "Makefile"), []byte("DATA = default\nrun: ; @: $(info $(DATA))\n"), 0o600))
	out, err := cmd.Output()
	must(t, err)
	return strings.TrimSpace(string(out))
}

// A server that is stopped by a signal prints the make command that restarts it with the same data.
func TestMakeRunStartsItAgain(t *testing.T) {
	const stopServer = "kill $PPID; exec sleep 60"
	dir := t.TempDir()
	tests := []struct{ dataDir, wantDATA string }{
		{dataDir: filepath.Join(dir, ".wherry"), wantDATA: "default"},
		{dataDir: awkwardName, wantDATA: awkwardName},
	}
	for _, tc := range tests {
		advice := lastLineUnderMake(t, dir, "--data-dir", tc.dataDir, "exec", "--", "sh", "-c", stopServer)

		_, makeCommand, _ := strings.Cut(advice, "To start it again: ")
		if got := makeDataVariable(t, makeCommand); got != tc.wantDATA {
			t.Errorf("%q gives DATA=%q, want %q", advice, got, tc.wantDATA)
		}
	}
}

// If other users can read the credentials, the server suggests a directory in /var/tmp.
func TestUnsuitableDirectoryAdvisesAnother(t *testing.T) {
	// WSL shows these modes for a Windows drive that is mounted without and with a umask.
	for _, mode := range []fs.FileMode{0o777, 0o755} {
		projectDir := filepath.Join(t.TempDir(), awkwardName)
		dataDir := filepath.Join(projectDir, ".wherry")
		credentials := filepath.Join(dataDir, "identity.pem")
		must(t, os.MkdirAll(dataDir, 0o700))
		must(t, os.WriteFile(credentials, nil, 0o600))
		must(t, os.Chmod(dataDir, mode), os.Chmod(credentials, mode))

		advice := lastLineUnderMake(t, projectDir, "exec", "--", "true")

		_, makeCommand, _ := strings.Cut(advice, "To use another directory: ")
		if got, want := makeDataVariable(t, makeCommand), "/var/tmp/wherry-"+awkwardName; got != want {
			t.Errorf("mode %04o: %q gives DATA=%q, want %q", mode, advice, got, want)
		}
	}
}

// For a corrupt log, both a start and "check" suggest a repair rather than another directory.
func TestRepairCommandsAreQuoted(t *testing.T) {
	dir := filepath.Join(t.TempDir(), awkwardName)
	must(t, os.Mkdir(dir, 0o700))
	junk := bytes.Repeat([]byte("x"), 8192)
	must(t, os.WriteFile(filepath.Join(dir, firstLogFile), junk, 0o600))

	for _, args := range [][]string{
		{"--data-dir", dir, "exec", "--", "true"},
		{"check", "--data-dir", dir},
	} {
		advice := lastLineUnderMake(t, dir, args...)

		wantContains(t, fmt.Sprint("advice of ", args), advice, "repair --data-dir "+shellQuoted(dir))
		if strings.Contains(advice, "DATA=") {
			t.Errorf("%q prints %q, want no advice to use another directory", args, advice)
		}
	}
}

// The server makes a group-writable directory private, and leaves the user's files in it alone.
func TestDirectoryMadeUnderUmask002(t *testing.T) {
	dir := t.TempDir()
	userFile := filepath.Join(dir, "notes")
	must(t, os.WriteFile(userFile, []byte("mine"), 0o600))
	must(t, os.Chmod(userFile, 0o664), os.Chmod(dir, 0o775))

	note := lastLineUnderMake(t, dir, "--data-dir", dir, "exec", "--", "true")

	wantContains(t, "last line", note, "from 0775 to 0700")
	wantModes := map[string]fs.FileMode{".": 0o700, "identity.pem": 0o600, "kubeconfig": 0o600, "notes": 0o664}
	for name, want := range wantModes {
		info, err := os.Stat(filepath.Join(dir, name))
		must(t, err)
		if got := info.Mode().Perm(); got != want {
			t.Errorf("mode of %s = %04o, want %04o", name, got, want)
		}
	}
	wantFileContent(t, userFile, "mine")
}
