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

// lookupLimit is the time for one question about a version. Without a proxy, the go command clones the repository in it.
const lookupLimit = 5 * time.Minute

// Resolve returns the version that go get would take for a query, such as v0.2.0, latest, a branch or a commit.
func Resolve(ctx context.Context, query string) (Origin, error) {
	version, _, err := lookUp(ctx, query)
	if err != nil {
		return Origin{}, err
	}
	return Origin{Version: Origin{Version: version}.module(".").Version}, nil
}

func lookUp(ctx context.Context, query string) (version string, committed time.Time, err error) {
	ctx, cancel := context.WithTimeoutCause(ctx, lookupLimit, fmt.Errorf("no answer within %s", lookupLimit))
	defer cancel()
	// The go command ignores a go.mod in this folder, so no project has a say.
	out, err := tool.Run(ctx, os.TempDir(), "go", "list", "-mod=readonly", "-m", "-json", Root+"@"+query)
	if ctx.Err() != nil {
		err = fmt.Errorf("look up %s@%s: %w", Root, query, context.Cause(ctx))
	}
	var answer struct {
		Version string
		Time    time.Time
	}
	if err == nil {
		err = json.Unmarshal([]byte(out), &answer)
	}
	return answer.Version, answer.Time, err
}

// UsedBy returns the Wherry that mod, the go.mod in the absolute folder dir, builds with. If that is a fork under another module path,
// the Version is that path with its version.
func UsedBy(mod *modfile.File, dir string) Origin {
	used := module.Version{Path: Root, Version: Required(mod, Root)}
	required := used
	for _, r := range replacements(mod, Root) {
		if r.Old == required { // it wins over a line for all versions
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
	case used.Version != "":
		return Origin{Version: used.String()}
	case !filepath.IsAbs(used.Path):
		used.Path = filepath.Join(dir, used.Path)
	}
	if resolved, err := filepath.EvalSymlinks(used.Path); err == nil { // the folder may be gone
		used.Path = resolved
	}
	return Origin{Checkout: used.Path}
}

// OlderThan reports whether o is known to be older than another Wherry. Two releases are compared by their numbers. All others are
// compared by the times of their commits, because the version of a commit says nothing about releases. A fork has no age, and neither
// has a checkout without a git repository.
func (o Origin) OlderThan(ctx context.Context, other Origin) (bool, error) {
	if o == other || !o.hasAge() || !other.hasAge() {
		return false, nil
	}
	if o.IsRelease() && other.IsRelease() {
		return semver.Compare(o.Version, other.Version) < 0, nil
	}
	own, err := o.committed(ctx)
	if err != nil {
		return false, err
	}
	others, err := other.committed(ctx)
	return err == nil && own.Before(others), err
}

func (o Origin) hasAge() bool {
	if o.Checkout == "" {
		return semver.IsValid(o.Version)
	}
	_, err := os.Stat(filepath.Join(o.Checkout, ".git"))
	return err == nil
}

// committed returns the time of the commit.
func (o Origin) committed(ctx context.Context) (time.Time, error) {
	switch {
	case o.IsRelease():
		_, when, err := lookUp(ctx, o.Version)
		return when, err
	case o.Checkout == "":
		return module.PseudoVersionTime(o.Version)
	}
	when, err := tool.Run(ctx, o.Checkout, "git", "log", "-1", "--no-show-signature", "--format=%cI")
	if err != nil {
		return time.Time{}, err
	}
	return time.Parse(time.RFC3339, when)
}

// Includes reports whether o is known to be a release or to come after it. The release has a version, a commit, or both.
func (o Origin) Includes(ctx context.Context, version, commit string) bool {
	release := cmp.Or(commit, version)
	switch {
	case release == "" || !o.hasAge():
		return false
	case o.IsRelease() && version != "":
		return semver.Compare(o.Version, version) >= 0
	case o.Checkout != "":
		_, err := tool.Run(ctx, o.Checkout, "git", "merge-base", "--is-ancestor", "--", release, "HEAD")
		return err == nil
	}
	own, err := o.committed(ctx)
	if err != nil {
		return false
	}
	if revision, _ := module.PseudoVersionRev(o.Version); strings.HasPrefix(revision, release) { // a release has no revision
		return true
	}
	_, released, err := lookUp(ctx, release)
	return err == nil && !own.Before(released)
}
