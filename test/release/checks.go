// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"strings"

	"golang.org/x/mod/semver"
)

// changelogHeading captures the version in a heading such as "## 0.10.0".
var changelogHeading = regexp.MustCompile(`(?m)^## v?(\S+)`)

// checkChangelog verifies that version is the one in the changelog's top heading, or a pre-release
// of it.
func checkChangelog(changelog, version string) error {
	heading := changelogHeading.FindStringSubmatch(changelog)
	if heading == nil || checkVersion("v"+heading[1]) != nil {
		return errors.New(`the top section of CHANGELOG.md has no version: give it a heading of the form "## X.Y.Z"`)
	}

	top := "v" + heading[1]
	if version != top && version != top+semver.Prerelease(version) {
		return fmt.Errorf("%s is not the top version of CHANGELOG.md: release %s, or a pre-release such as %[2]s-rc.1",
			version, top)
	}
	return nil
}

// checkAddress verifies that address is a URL that is safe to commit and to append a path to.
func checkAddress(address string) error {
	u, err := url.Parse(address)
	if err != nil || u.Host == "" || !plainURL.MatchString(address) {
		return errors.New("RELEASE_URL must be an http or https URL without a user, a password or a query")
	}
	return nil
}

// plainURL matches an HTTP or HTTPS URL without credentials, query or fragment.
var plainURL = regexp.MustCompile(`^https?://[^@?#\s]+$`)

// addressWarning returns a warning if the release would record a GitHub-style download address for
// a host other than GitHub. This isn't an error, because GitHub Enterprise and Gitea use the same
// layout.
func (r release) addressWarning(modulePath string) string {
	if r.url != "" || len(r.platforms) == 0 || strings.HasPrefix(modulePath, "github.com/") {
		return ""
	}
	return fmt.Sprintf("warning: %s is not on GitHub, and RELEASE_URL is not set.\n"+
		"This release will look for its binaries at https://%[1]s/releases/download/%s/ forever.\n"+
		"Unless your host serves them there, do not push it, but release with RELEASE_URL.\n", modulePath, r.version)
}

// originWarning returns a warning unless origin's push URL matches the module path.
func originWarning(ctx context.Context, repo, modulePath string) string {
	const consequence = "go install will not find this release, unless that path leads to where you push it."

	origin, err := git(ctx, repo, "remote", "get-url", "--push", "origin")
	if err != nil {
		return fmt.Sprintf("warning: there is no remote origin, and the module path is %s.\n%s\n",
			modulePath, consequence)
	}

	var location string
	if u, err := url.Parse(origin); err == nil && u.Host != "" {
		u.User = nil // it can be a token
		origin, location = u.String(), u.Hostname()+u.Path
	} else { // user@host:path, or a directory
		location = strings.Replace(origin[strings.Index(origin, "@")+1:], ":", "/", 1)
	}

	// A module path ends in .git if its host does not tell the go command where the repository is.
	location = strings.TrimSuffix(strings.TrimRight(location, "/"), ".git")
	if strings.EqualFold(location, strings.TrimSuffix(modulePath, ".git")) {
		return ""
	}
	return fmt.Sprintf("warning: origin is %s, but the module path is %s.\n%s\n", origin, modulePath, consequence)
}
