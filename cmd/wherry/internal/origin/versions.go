// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package origin

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/mod/modfile"
	"golang.org/x/mod/module"
	"golang.org/x/mod/semver"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/tool"
)

// lookupLimit is the timeout for resolving one version. It is long because, without a module proxy,
// the go command has to clone the repository.
const lookupLimit = 5 * time.Minute

// Resolve returns the version that go get would select for a query, such as v0.2.0, latest, a
// branch or a commit.
func Resolve(ctx context.Context, query string) (Origin, error) {
	version, _, err := lookUp(ctx, query)
	if err != nil {
		return Origin{}, err
	}

	// Origin.module normalizes a pseudo-version.
	return Origin{Version: Origin{Version: version}.module(".").Version}, nil
}

// lookUp asks the go command to resolve query to a version of Root and its commit time.
func lookUp(ctx context.Context, query string) (version string, commitTime time.Time, err error) {
	ctx, cancel := context.WithTimeoutCause(ctx, lookupLimit, fmt.Errorf("no response within %s", lookupLimit))
	defer cancel()

	// Run in os.TempDir, where the go command ignores any go.mod, so no project affects the result.
	out, err := tool.Run(ctx, os.TempDir(), "go", "list", "-mod=readonly", "-m", "-json", Root+"@"+query)
	if ctx.Err() != nil {
		err = fmt.Errorf("look up %s@%s: %w", Root, query, context.Cause(ctx))
	}

	var result struct {
		Version string
		Time    time.Time
	}
	if err == nil {
		err = json.Unmarshal([]byte(out), &result)
	}
	return result.Version, result.Time, err
}

// UsedBy returns the Origin that a project builds with, taking replace directives into account. mod
// is the project's go.mod, and dir is its absolute directory. For a fork under another module path,
// the result's Version has the form path@version.
func UsedBy(mod *modfile.File, dir string) Origin {
	used := module.Version{Path: Root, Version: Required(mod, Root)}
	required := used
	for _, r := range replacements(mod, Root) {
		if r.Old == required { // a directive for the exact version wins over one for all versions
			used = r.New
			break
		}
		if r.Old.Version == "" || required.Version == "" {
			used = r.New
		}
	}

	switch {
	case used.Path == Root:
		return Origin{Version: used.Version}
	case used.Version != "": // a fork
		return Origin{Version: used.String()}
	case !filepath.IsAbs(used.Path):
		used.Path = filepath.Join(dir, used.Path)
	}

	// The replacement is a directory, which may no longer exist.
	if resolved, err := filepath.EvalSymlinks(used.Path); err == nil {
		used.Path = resolved
	}
	return Origin{Checkout: used.Path}
}

// OlderThan reports whether o is known to be older than other. Two releases are compared by
// version, and anything else by commit time, because a pseudo-version does not reveal which
// releases precede its commit. The result is false if either side is a fork or a checkout without a
// git repository.
func (o Origin) OlderThan(ctx context.Context, other Origin) (bool, error) {
	if o == other || !o.hasHistory() || !other.hasHistory() {
		return false, nil
	}
	if o.IsRelease() && other.IsRelease() {
		return semver.Compare(o.Version, other.Version) < 0, nil
	}

	ownTime, err := o.commitTime(ctx)
	if err != nil {
		return false, err
	}
	otherTime, err := other.commitTime(ctx)
	return err == nil && ownTime.Before(otherTime), err
}

// hasHistory reports whether o can be placed in Wherry's history. A fork cannot, and neither can a
// checkout without a git repository.
func (o Origin) hasHistory() bool {
	if o.Checkout == "" {
		return semver.IsValid(o.Version)
	}
	_, err := os.Stat(filepath.Join(o.Checkout, ".git"))
	return err == nil
}

// commitTime returns the time of o's commit, which for a checkout is HEAD.
func (o Origin) commitTime(ctx context.Context) (time.Time, error) {
	switch {
	case o.IsRelease():
		_, timestamp, err := lookUp(ctx, o.Version)
		return timestamp, err
	case o.Checkout == "":
		return module.PseudoVersionTime(o.Version)
	}

	timestamp, err := tool.Run(ctx, o.Checkout, "git", "log", "-1", "--no-show-signature", "--format=%cI")
	if err != nil {
		return time.Time{}, err
	}
	return time.Parse(time.RFC3339, timestamp)
}

// Includes reports whether o is known to be at or after a given release. The release is identified
// by its version, its commit, or both.
func (o Origin) Includes(ctx context.Context, version, commit string) bool {
	release := cmp.Or(commit, version)
	switch {
	case release == "" || !o.hasHistory():
		return false
	case o.IsRelease() && version != "":
		return semver.Compare(o.Version, version) >= 0
	case o.Checkout != "":
		_, err := tool.Run(ctx, o.Checkout, "git", "merge-base", "--is-ancestor", "--", release, "HEAD")
		return err == nil
	}

	// There is no repository to ask, so compare the commit times.
	ownTime, err := o.commitTime(ctx)
	if err != nil {
		return false
	}
	// o may be the release's own commit. revision is empty unless o has a pseudo-version.
	if revision, _ := module.PseudoVersionRev(o.Version); strings.HasPrefix(revision, release) {
		return true
	}
	_, releaseTime, err := lookUp(ctx, release)
	return err == nil && !ownTime.Before(releaseTime)
}
