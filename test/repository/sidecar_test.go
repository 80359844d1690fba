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

// The example containers of the webhook guide must handle SIGTERM, or deleting their Pod is slow.
// The first process of a container gets only the signals that it has a handler for. So a command
// that SIGTERM kills in this test would ignore the signal there.
func TestContainersOfTheGuideHandleSIGTERM(t *testing.T) {
	page := readText(t, "docs/webhooks-other-kinds.md")
	sidecar := regexp.MustCompile(`Command: +\[\]string\{(.*)\},`).FindStringSubmatch(page)
	app := regexp.MustCompile(`kubectl run .* -- (.*)`).FindStringSubmatch(page)
	if sidecar == nil || app == nil {
		t.Fatalf("got the commands %q and %q, want those of the sidecar and the app", sidecar, app)
	}

	appCommand := []string{"sh", "-c", "exec " + app[1]}
	var sidecarCommand []string // the elements of the Go literal are also valid JSON
	if err := json.Unmarshal([]byte("["+sidecar[1]+"]"), &sidecarCommand); err != nil {
		t.Fatal(err)
	}

	// Replace the programs that the commands start with a script that sends SIGTERM to its whole
	// process group. Like the real programs, it has no handler.
	const sendSIGTERM = "#!/bin/sh\nkill -TERM 0\n"
	bin := t.TempDir()
	for _, name := range []string{"httpd", "sleep"} {
		if err := os.WriteFile(filepath.Join(bin, name), []byte(sendSIGTERM), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))

	for _, command := range [][]string{sidecarCommand, appCommand} {
		cmd := exec.CommandContext(t.Context(), command[0], command[1:]...)
		cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // keeps the signal from the test

		err := cmd.Run()

		// Exited is false for a process that a signal has killed.
		if cmd.ProcessState == nil || !cmd.ProcessState.Exited() {
			t.Errorf("%q: got %v, want it to handle the signal and exit", command, err)
		}
	}
}
