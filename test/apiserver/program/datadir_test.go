// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package program_test

import (
	"bytes"
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

const (
	dataDirLostMessage = "was deleted or replaced while the server was running"
	firstLogFile       = "log-0000000000000001"
)

// The server survives a rename of its data directory. After a deletion, it must reject writes and
// exit, because the writes would be lost.
func TestServerStopsWithoutItsDataDirectory(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	server := start(t, "--data-dir", dir)
	configMaps := server.client(t).CoreV1().ConfigMaps("default")

	must(t, os.Rename(dir, dir+".moved"))
	_, err := configMaps.Create(t.Context(), configMap("renamed"), metav1.CreateOptions{})
	must(t, err)

	must(t, os.RemoveAll(dir+".moved"))
	_, err = configMaps.Create(t.Context(), configMap("lost"), metav1.CreateOptions{})
	if err == nil {
		t.Error("a write after the deletion succeeded, want an error")
	}

	wantExitStatus(t, server.wait(t), 1)
	wantContains(t, "standard error", server.stderr.String(), dataDirLostMessage)
	wantEmptyDir(t, filepath.Dir(dir))
}

// startInBackground starts the server without waiting until it is ready. The returned function
// waits for it to exit, and returns its exit status and output.
func startInBackground(t *testing.T, args ...string) (*os.Process, func() (int, string)) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), startLimit)
	t.Cleanup(cancel)
	self := command(t)
	cmd := exec.CommandContext(ctx, self.Path, args...)
	var output bytes.Buffer
	cmd.Env, cmd.Stdout, cmd.Stderr = self.Env, &output, &output
	must(t, cmd.Start())
	return cmd.Process, func() (int, string) {
		_ = cmd.Wait() // the status tells the result
		t.Logf("output: %s", &output)
		return cmd.ProcessState.ExitCode(), output.String()
	}
}

// "apiserver exec" fails only if its command is still running when the deletion is noticed.
func TestExecAfterItsDataDirectoryIsDeleted(t *testing.T) {
	tests := map[string]struct {
		script     string // $0 is the data directory
		wantStatus int
		wantOutput string
	}{
		"the command goes on": {
			script:     `rm -r "$0" && exec sleep 600`,
			wantStatus: 1,
			wantOutput: dataDirLostMessage,
		},
		"a shell ignores the signal": {
			script:     `trap "" TERM; rm -r "$0"; sleep 20; echo lived on`,
			wantStatus: 1,
			wantOutput: "lived on",
		},
		"the command ends": {script: `rm -r "$0"`, wantStatus: 0},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			dir := filepath.Join(t.TempDir(), "data")

			_, wait := startInBackground(t, "--data-dir", dir, "exec", "--", "sh", "-c", tc.script, dir)
			status, output := wait()

			wantExitStatus(t, status, tc.wantStatus)
			wantContains(t, "output", output, tc.wantOutput)
		})
	}
}

// The server writes its kubeconfig at the end of its start. If the path leads to another directory
// by then, it must fail without writing there.
func TestDataDirectoryIsReplacedDuringTheStart(t *testing.T) {
	tests := map[string]struct {
		remove     func(dir string) error
		wantOutput string
	}{
		"deleted": {remove: os.RemoveAll, wantOutput: dataDirLostMessage},
		"renamed": {
			remove:     func(dir string) error { return os.Rename(dir, dir+".moved") },
			wantOutput: "was moved while the server was starting",
		},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			dir := filepath.Join(t.TempDir(), "data")
			server, wait := startInBackground(t, "--data-dir", dir, "--cluster", "exec", "--", "true")
			// The credentials appear early in the start. This waits for up to startLimit, because
			// eventually multiplies its limit by busy, the allowance for slow machines.
			eventually(t, startLimit/busy, func() string {
				if _, err := os.Stat(filepath.Join(dir, "identity.pem")); err != nil {
					return err.Error()
				}
				return ""
			})

			// Replace the directory while the server is paused.
			must(t, server.Signal(syscall.SIGSTOP))
			must(t, tc.remove(dir))
			must(t, os.Mkdir(dir, 0o700))
			must(t, server.Signal(syscall.SIGCONT))
			status, output := wait()

			wantExitStatus(t, status, 1)
			wantContains(t, "output", output, tc.wantOutput)
			wantEmptyDir(t, dir)
		})
	}
}

func wantExitStatus(t *testing.T, got, want int) {
	t.Helper()
	if got != want {
		t.Errorf("exit status = %d, want %d", got, want)
	}
}

func wantContains(t *testing.T, what, got string, parts ...string) {
	t.Helper()
	for _, want := range parts {
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want it to contain %q", what, got, want)
		}
	}
}

func wantEmptyDir(t *testing.T, dir string) {
	t.Helper()
	if entries, err := os.ReadDir(dir); err != nil || len(entries) > 0 {
		t.Errorf("ReadDir(%s) = %v, %v, want no entries", dir, entries, err)
	}
}

func wantFileContent(t *testing.T, path, want string) {
	t.Helper()
	if got, err := os.ReadFile(path); err != nil || string(got) != want {
		t.Errorf("ReadFile(%s) = %.200q, %v, want %.200q", path, got, err, want)
	}
}
