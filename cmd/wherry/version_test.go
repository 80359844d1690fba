// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/rescaffold"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/scaffold/templates"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/tool"
)

func TestVersionIsTheSameEverywhere(t *testing.T) {
	var printed strings.Builder
	root := rootCommand(&printed)
	root.SetArgs([]string{"version"})
	err := root.ExecuteContext(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	want := "\nVersion: " + origin.Number
	if _, noRepository := os.Stat("../../.git"); noRepository == nil {
		commit, err := tool.Run(t.Context(), ".", "git", "rev-parse", "HEAD")
		if err == nil { // git may distrust the repository of another user
			want += " (" + commit[:7] + ")"
		}
	}
	if !strings.Contains(printed.String(), want+"\n") {
		t.Errorf("%q is not in:\n%s", want, &printed)
	}
	for name, pattern := range map[string]string{"CHANGELOG.md": `(?m)^## (\S+)`, "README.md": `Wherry is at version ([\d.]*\d)`} {
		text, err := os.ReadFile(filepath.Join("../..", name))
		if err != nil {
			t.Fatal(err)
		}
		if found := regexp.MustCompile(pattern).FindStringSubmatch(string(text)); found == nil || found[1] != origin.Number {
			t.Errorf("%s has %q, but Number in cmd/wherry/internal/origin is %s", name, found, origin.Number)
		}
	}
}

func TestVersionOfEachOrigin(t *testing.T) {
	for from, want := range map[origin.Origin]string{
		{Version: "v1.2.3"}:                             "1.2.3",
		{Version: "v0.0.0-20260201000000-abcdef123456"}: origin.Number + " (abcdef1)",
		{Checkout: t.TempDir()}:                         origin.Number,
	} {
		if got := from.Numbered(t.Context()); got != want {
			t.Errorf("%s: got %q, want %q", from, got, want)
		}
	}
}

// After git pull, a command that was not installed again would merge an old scaffold, and call the project up to date.
func TestCommandOlderThanItsCheckout(t *testing.T) {
	command := origin.Origin{Checkout: t.TempDir()}
	dir := filepath.Join(command.Checkout, "cmd/wherry/internal/scaffold/templates")
	err := os.CopyFS(dir, templates.Files)
	if err != nil {
		t.Fatal(err)
	}
	err = rescaffold.CheckCommand(command)
	if err != nil {
		t.Errorf("with the same templates: %v", err)
	}
	err = os.WriteFile(filepath.Join(dir, "config.txtar"), []byte("fixed"), 0o644)
	if err != nil {
		t.Fatal(err)
	}
	err = rescaffold.CheckCommand(command)
	if err == nil || !strings.Contains(err.Error(), "run go install") {
		t.Errorf("with a changed template: %v", err)
	}
}
