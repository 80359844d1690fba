// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build unix

package repository_test

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"syscall"
	"testing"
)

// The first process of a container gets only the signals that it has a handler for. So a command
// that SIGTERM kills here would ignore it there.
func TestContainersOfTheGuideHandleSIGTERM(t *testing.T) {
	page, err := os.ReadFile("docs/webhooks.md")
	if err != nil {
		t.Fatal(err)
	}
	sidecar := regexp.MustCompile(`Command: +\[\]string\{(.*)\},`).FindSubmatch(page)
	app := regexp.MustCompile(`kubectl run .* -- (.*)`).FindSubmatch(page)
	if sidecar == nil || app == nil {
		t.Fatalf("got the commands %q and %q, want those of the sidecar and the app", sidecar, app)
	}
	var words []string
	if err := json.Unmarshal([]byte("["+string(sidecar[1])+"]"), &words); err != nil {
		t.Fatal(err)
	}

	// These stand-ins have no handler either. They send the signal to their whole process group.
	bin := t.TempDir()
	for _, name := range []string{"httpd", "sleep"} {
		if err := os.WriteFile(filepath.Join(bin, name), []byte("#!/bin/sh\nkill -TERM 0\n"), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))

	for _, command := range [][]string{words, {"sh", "-c", "exec " + string(app[1])}} {
		cmd := exec.CommandContext(t.Context(), command[0], command[1:]...)
		cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
		if err := cmd.Run(); cmd.ProcessState == nil || !cmd.ProcessState.Exited() {
			t.Errorf("%q: got %v, want it to handle the signal and exit", command, err)
		}
	}
}
