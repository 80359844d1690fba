// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"strings"
	"testing"
)

func TestOnlyTheTopVersionIsReleased(t *testing.T) {
	const changelog = "# Changelog\r\n\r\n## 0.10.0\r\n\r\n## 0.9.0 (7b5d2b0)\r\n\r\n## 0.1.0\r\n"
	for _, version := range []string{"v0.10.0", "v0.10.0-rc.1"} {
		if err := checkChangelog(changelog, version); err != nil {
			t.Errorf("%s: got %v, want it to be accepted", version, err)
		}
	}

	for _, version := range []string{"v0.1.0", "v0.9.0", "v0.9.0-rc.1", "v0.10.1", "v0.100.0", "v1.0.0"} {
		if err := checkChangelog(changelog, version); err == nil {
			t.Errorf("%s: got no error, want one because the top version is 0.10.0", version)
		}
	}

	for _, text := range []string{"", "## Unreleased\n" + changelog} {
		if err := checkChangelog(text, "v0.10.0"); err == nil {
			t.Errorf("%q: got no error, want one for the missing version", text)
		}
	}
}

// The download URL is committed, and file names are appended to it. So it must be an absolute URL
// without credentials or a query.
func TestCheckAddress(t *testing.T) {
	for address, wantAccepted := range map[string]bool{
		release{}.address():         true, // the default
		"http://127.0.0.1:8000":     true,
		"/srv/files":                false,
		"example.com/a":             false,
		"https:///a":                false,
		"https://token@example.com": false,
		"https://example.com?a":     false,
	} {
		err := checkAddress(address)
		if accepted := err == nil; accepted != wantAccepted {
			t.Errorf("%s: got %v, want accepted=%t", address, err, wantAccepted)
		}
	}
}

// A release warns unless the remote origin is the repository that the module path names.
func TestOriginWarning(t *testing.T) {
	t.Setenv("GIT_CONFIG_GLOBAL", "") // it may redirect the module path
	repo := t.TempDir()
	mustGit(t, repo, "init", "--quiet")
	contains(t, originWarning(t.Context(), repo, root), "no remote origin", root)

	for _, modulePath := range []string{"git.invalid/Acme/a", "git.invalid/Acme/a.git"} {
		matchingOrigins := []string{
			"https://git.invalid/Acme/a",
			"https://token@git.invalid/Acme/a.git/",
			"git@git.invalid:Acme/a.git",
			"ssh://git@git.invalid:22/Acme/a",
		}
		for _, origin := range matchingOrigins {
			mustGit(t, repo, "config", "remote.origin.url", origin)
			if got := originWarning(t.Context(), repo, modulePath); got != "" {
				t.Errorf("%s for %s: got %q, want no warning", origin, modulePath, got)
			}
		}

		otherOrigins := []string{
			"https://" + modulePath + "-fork",
			"git@other.invalid:Acme/a",
			"/srv/a.git",
			"https://token@other.invalid/a",
		}
		for _, origin := range otherOrigins {
			mustGit(t, repo, "config", "remote.origin.url", origin)
			warning := originWarning(t.Context(), repo, modulePath)

			withoutToken := strings.ReplaceAll(origin, "token@", "")
			contains(t, warning, "origin is "+withoutToken, "path is "+modulePath)
		}
	}
}

// A release warns if it would record a GitHub-style download URL for a module on another host.
func TestAddressWarning(t *testing.T) {
	linux := []string{"linux/amd64"}
	for name, test := range map[string]struct {
		modulePath, url string
		platforms       []string
		wantWarning     bool
	}{
		"GitHub":       {modulePath: "github.com/Acme/a", platforms: linux},
		"other host":   {modulePath: "git.invalid/Acme/a", platforms: linux, wantWarning: true},
		"similar host": {modulePath: "github.com.invalid/Acme/a", platforms: linux, wantWarning: true},
		"explicit URL": {modulePath: "git.invalid/Acme/a", platforms: linux, url: "https://files.invalid"},
		"no binaries":  {modulePath: "git.invalid/Acme/a"},
	} {
		got := release{platforms: test.platforms, url: test.url}.addressWarning(test.modulePath)

		if warned := strings.Contains(got, "RELEASE_URL is not set"); warned != test.wantWarning {
			t.Errorf("%s: got %q, want a warning: %t", name, got, test.wantWarning)
		}
	}
}
