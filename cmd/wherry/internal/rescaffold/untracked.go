// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rescaffold

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/tool"
)

// untrackedAdvice returns the git add commands for any untracked files that the merge has written,
// or "" if there are none. Unless those files are added, the project works here but not in other
// clones.
//
// It must be called after the files are on disk, because the .gitignore in the scripts' directory
// overrides the user's patterns.
func (m *Merge) untrackedAdvice(ctx context.Context, written []string) string {
	// An earlier merge may have added scripts that git ignores, and that were never committed.
	names := slices.Concat(written, m.scripts)
	if len(names) == 0 {
		return ""
	}

	untracked, ignored, err := repository{m.Dir()}.untracked(ctx, names)
	if err != nil {
		return fmt.Sprintf("warning: cannot list the untracked files, so check git status --ignored before you commit: %v", err)
	}

	var advice []string
	if len(untracked) > 0 {
		advice = append(advice, "git commit -a leaves out the new files. In "+m.Dir()+", run: git add "+pathArguments(untracked))
	}
	if len(ignored) > 0 {
		advice = append(advice,
			"warning: git ignores files that the project needs. In "+m.Dir()+", run: git add --force "+pathArguments(ignored))
	}
	return paragraphs(advice...)
}

// pathArguments formats names as shell arguments, collapsing the scripts into their directory.
func pathArguments(names []string) string {
	var arguments []string
	for _, name := range names {
		if path.Dir(name) == scriptDir {
			name = scriptDir
		}
		arguments = append(arguments, tool.Quote(name))
	}

	slices.Sort(arguments)
	return strings.Join(slices.Compact(arguments), " ")
}
