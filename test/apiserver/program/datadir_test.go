// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package program_test

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

const lostText = "was deleted or replaced while the server was running"

func TestServerStopsWithoutItsDataDirectory(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	p := start(t, "--data-dir", dir)
	must(t, os.Rename(dir, dir+".moved"))
	_, err := p.client(t).CoreV1().ConfigMaps("default").Create(t.Context(), configMap("renamed"), metav1.CreateOptions{})
	must(t, err)

	must(t, os.RemoveAll(dir+".moved"))
	if _, err := p.client(t).CoreV1().ConfigMaps("default").Create(t.Context(), configMap("lost"), metav1.CreateOptions{}); err == nil {
		t.Error("a write after the deletion succeeds")
	}
	if status := p.wait(t); status != 1 || !strings.Contains(p.stderr.String(), lostText) {
		t.Errorf("got the status %d and %q, want 1 and %q", status, p.stderr, lostText)
	}
	if entries, err := os.ReadDir(filepath.Dir(dir)); err != nil || len(entries) > 0 {
		t.Errorf("the server has left %v (%v), want nothing", entries, err)
	}
}

// background starts the program. The result waits for its end, and returns its status and output.
func background(t *testing.T, args ...string) (*os.Process, func() (int, string)) {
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
		return cmd.ProcessState.ExitCode(), output.String()
	}
}

func TestExecAfterItsDataDirectoryIsDeleted(t *testing.T) {
	for name, c := range map[string]struct {
		script string
		status int
		want   string
	}{
		"the command goes on":        {`rm -r "$0" && exec sleep 600`, 1, lostText},
		"a shell ignores the signal": {`trap "" TERM; rm -r "$0"; sleep 20; echo lived on`, 1, "lived on"},
		"the command ends":           {`rm -r "$0"`, 0, ""},
	} {
		t.Run(name, func(t *testing.T) {
			dir := filepath.Join(t.TempDir(), "data")
			_, wait := background(t, "--data-dir", dir, "exec", "--", "sh", "-c", c.script, dir)
			if status, output := wait(); status != c.status || !strings.Contains(output, c.want) {
				t.Errorf("got the status %d and %q, want %d and %q", status, output, c.status, c.want)
			}
		})
	}
}

// The kubeconfig is written at the end of a start, when the path may lead to another directory.
func TestDataDirectoryIsReplacedDuringTheStart(t *testing.T) {
	for name, c := range map[string]struct {
		remove func(dir string) error
		want   string
	}{
		"deleted": {os.RemoveAll, lostText},
		"renamed": {func(dir string) error { return os.Rename(dir, dir+".moved") }, "was moved while the server was starting"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := filepath.Join(t.TempDir(), "data")
			server, wait := background(t, "--data-dir", dir, "--cluster", "exec", "--", "true")
			eventually(t, startLimit/busy, func() string {
				if _, err := os.Stat(filepath.Join(dir, "identity.pem")); err != nil {
					return fmt.Sprint(err)
				}
				return ""
			})
			must(t, server.Signal(syscall.SIGSTOP), c.remove(dir), os.Mkdir(dir, 0o700), server.Signal(syscall.SIGCONT))

			if status, output := wait(); status != 1 || !strings.Contains(output, c.want) {
				t.Errorf("got the status %d and %q, want 1 and %q", status, output, c.want)
			}
			if entries, err := os.ReadDir(dir); err != nil || len(entries) > 0 {
				t.Errorf("the new directory has %v (%v), want nothing", entries, err)
			}
		})
	}
}
