// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"strings"
	"testing"
)

func TestOnlyTheTopVersionIsReleased(t *testing.T) {
	const changelog = "# Changelog\r\n\r\n## 0.10.0\r\n\r\n## 0.9.0 (7b5d2b0)\r\n\r\n## 0.1.0\r\n"
	for version, want := range map[string]bool{
		"v0.10.0": true, "v0.10.0-rc.1": true,
		"v0.1.0": false, "v0.9.0": false, "v0.9.0-rc.1": false, "v0.10.1": false, "v0.100.0": false, "v1.0.0": false,
	} {
		if err := checkChangelog(changelog, version); (err == nil) != want {
			t.Errorf("%s: got %v, want accepted=%t", version, err, want)
		}
	}

	for _, text := range []string{"", "## Unreleased\n" + changelog} {
		if err := checkChangelog(text, "v0.10.0"); err == nil {
			t.Errorf("%q: got no error, want one for the missing version", text)
		}
	}
}

func TestCheckAddress(t *testing.T) {
	for address, want := range map[string]bool{
		release{}.address(): true, "http://127.0.0.1:8000": true,
		"/srv/files": false, "example.com/a": false, "https:///a": false, "https://token@example.com": false, "https://example.com?a": false,
	} {
		if err := checkAddress(address); (err == nil) != want {
			t.Errorf("%s: got %v, want accepted=%t", address, err, want)
		}
	}
}

func TestOriginWarning(t *testing.T) {
	t.Setenv("GIT_CONFIG_GLOBAL", "") // it may redirect the module path
	repo := t.TempDir()
	mustGit(t, repo, "init", "--quiet")
	contains(t, originWarning(t.Context(), repo, root), "no remote origin", root)

	for _, path := range []string{"git.invalid/Acme/a", "git.invalid/Acme/a.git"} {
		for _, origin := range []string{
			"https://git.invalid/Acme/a", "https://token@git.invalid/Acme/a.git/", "git@git.invalid:Acme/a.git", "ssh://git@git.invalid:22/Acme/a",
		} {
			mustGit(t, repo, "config", "remote.origin.url", origin)
			if got := originWarning(t.Context(), repo, path); got != "" {
				t.Errorf("%s for %s: got %q, want no warning", origin, path, got)
			}
		}

		for _, origin := range []string{"https://" + path + "-fork", "git@other.invalid:Acme/a", "/srv/a.git", "https://token@other.invalid/a"} {
			mustGit(t, repo, "config", "remote.origin.url", origin)
			contains(t, originWarning(t.Context(), repo, path), "origin is "+strings.ReplaceAll(origin, "token@", ""), "path is "+path)
		}
	}
}

func TestAddressWarning(t *testing.T) {
	linux := []string{"linux/amd64"}
	for _, c := range []struct {
		modulePath string
		release    release
		warns      bool
	}{
		{"github.com/Acme/a", release{platforms: linux}, false},
		{"git.invalid/Acme/a", release{platforms: linux}, true},
		{"github.com.invalid/Acme/a", release{platforms: linux}, true},
		{"git.invalid/Acme/a", release{platforms: linux, url: "https://files.invalid"}, false},
		{"git.invalid/Acme/a", release{}, false}, // no address is recorded
	} {
		if got := c.release.addressWarning(c.modulePath); strings.Contains(got, "RELEASE_URL is not set") != c.warns {
			t.Errorf("%s, %+v: got %q, want a warning: %t", c.modulePath, c.release, got, c.warns)
		}
	}
}
