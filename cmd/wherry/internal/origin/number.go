// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package origin

import (
	"context"
	"runtime/debug"
	"strings"

	"golang.org/x/mod/module"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/tool"
)

// Numbered returns the version of this program, whose Origin is o, as the changelog's headings have it: 0.7.0 for a release, and
// otherwise with the commit, if that is known, as in 0.7.0 (1a2b3c4).
func (o Origin) Numbered(ctx context.Context) string {
	if o.IsRelease() {
		return strings.TrimPrefix(o.Version, "v")
	}
	const short = 7
	commit := o.commit(ctx)
	if len(commit) < short {
		return Number
	}
	return Number + " (" + commit[:short] + ")"
}

// commit returns the one that this program was built from, or "".
func (o Origin) commit(ctx context.Context) string {
	if o.Checkout == "" {
		revision, _ := module.PseudoVersionRev(o.Version) // Find has checked it
		return revision
	}
	if !o.hasAge() { // the repository of a directory above it is not Wherry's
		return ""
	}
	// The checkout may have moved on since the build, so it is asked only if the go command has noted nothing, as with go run.
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, setting := range info.Settings {
			if setting.Key == "vcs.revision" {
				return setting.Value
			}
		}
	}
	commit, _ := tool.Run(ctx, o.Checkout, "git", "rev-parse", "--verify", "--quiet", "HEAD") // the number alone is an answer too
	return commit
}
