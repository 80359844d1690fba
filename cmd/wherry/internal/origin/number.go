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

// Numbered returns this program's version in the format of the changelog's headings. o must be the
// program's own Origin. The result is "0.7.0" for a release. For any other build it includes the
// commit if that is known, as in "0.7.0 (1a2b3c4)".
func (o Origin) Numbered(ctx context.Context) string {
	if o.IsRelease() {
		return strings.TrimPrefix(o.Version, "v")
	}

	const shortHashLen = 7
	commit := o.commit(ctx)
	if len(commit) < shortHashLen {
		return Number
	}
	return Number + " (" + commit[:shortHashLen] + ")"
}

// commit returns the hash of the commit that this program was built from, or "" if it is unknown.
func (o Origin) commit(ctx context.Context) string {
	if o.Checkout == "" {
		revision, _ := module.PseudoVersionRev(o.Version) // Find has validated the version
		return revision
	}
	if !o.hasHistory() {
		// Don't ask git, which would search the parent directories and might find an unrelated
		// repository.
		return ""
	}

	// Prefer the commit recorded in the binary, because the checkout may have changed since the build.
	// Binaries built by go run don't record one.
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, setting := range info.Settings {
			if setting.Key == "vcs.revision" {
				return setting.Value
			}
		}
	}

	// Ignore a failure, since the version number is useful without the commit.
	commit, _ := tool.Run(ctx, o.Checkout, "git", "rev-parse", "--verify", "--quiet", "HEAD")
	return commit
}
