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
	for _, c := range []struct{ page, pattern, want string }{
		{"CHANGELOG.md", `(?m)^## (\S+)`, origin.Number},
		{"README.md", `Wherry is at version ([\d.]*\d)`, origin.Number},
	} {
		if found := regexp.MustCompile(c.pattern).FindStringSubmatch(readPage(t, c.page)); found == nil || found[1] != c.want {
			t.Errorf("%s has %q, want %s, because Number in cmd/wherry/internal/origin is %s", c.page, found, c.want, origin.Number)
		}
	}
}

func readPage(t *testing.T, page string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("../..", page))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// The number on main is that of the next release, which nobody can download yet.
func TestReplaceLinesNameTheLatestRelease(t *testing.T) {
	replaceLine := regexp.MustCompile(`(?m)^replace ` + origin.ControllerRuntime + ` => \S+/compat (.*)$`)
	const want = "latest"
	// Until the first publication, MAINTAINING.md keeps the line for the two READMEs.
	published := !strings.Contains(readPage(t, "MAINTAINING.md"), "## The first publication")

	for page, needed := range map[string]bool{"README.md": published, "compat/README.md": published, "MAINTAINING.md": !published} {
		lines := replaceLine.FindAllStringSubmatch(readPage(t, page), -1)
		if needed && len(lines) == 0 {
			t.Errorf("%s has no replace line, want one with %s", page, want)
		}
		for _, line := range lines {
			if line[1] != want {
				t.Errorf("%s has a replace line with %s, want %s", page, line[1], want)
			}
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
	if err == nil || !strings.Contains(err.Error(), "running go install") {
		t.Errorf("with a changed template: %v", err)
	}
}
