// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"context"
	"fmt"
	"os"
	"strings"

	"golang.org/x/mod/semver"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
)

// A section is the part of Wherry's changelog that covers one release, or the unreleased changes.
// Its heading may begin with a version, and may end with a commit in parentheses.
type section struct {
	heading, version, commit string // version and commit are empty if the heading has none
	line                     int    // the line number of the heading, starting at 1
}

// sections returns the sections of a changelog in file order, which is newest first.
func sections(changelog string) (all []section) {
	for i, line := range strings.Split(changelog, "\n") {
		heading, isHeading := strings.CutPrefix(strings.TrimSpace(line), "## ")
		if !isHeading {
			continue
		}

		s, words := section{heading: heading, line: i + 1}, strings.Fields(heading)
		if version := "v" + strings.TrimPrefix(words[0], "v"); semver.IsValid(version) {
			s.version = version
		}
		if last := words[len(words)-1]; strings.HasPrefix(last, "(") {
			s.commit = strings.Trim(last, "()")
		}
		all = append(all, s)
	}
	return all
}

// whereToRead returns a sentence that tells the user where to start reading the changelog after
// moving from one version of Wherry to another. It returns "" if no section is new to the project.
func whereToRead(ctx context.Context, changelogPath string, from, to origin.Origin) string {
	const generalAdvice = "Read it from the top, down to the release that the project used before."
	text, err := os.ReadFile(changelogPath)
	switch {
	case from == to && to.Checkout == "":
		return ""
	case err != nil || from == to:
		// If from == to, both are the same local checkout. It may have been updated in place, but there
		// is no record of its previous commit.
		return generalAdvice
	}

	// Find the newest section that the project already had. Reading starts at the one above it.
	all := sections(string(text))
	for i, s := range all {
		switch {
		case !from.Includes(ctx, s.version, s.commit):
			// This section is new to the project, so keep looking.
		case i == 0:
			return ""
		default:
			return fmt.Sprintf("Start reading at %q on line %d. The sections above it are newer.", all[i-1].heading, all[i-1].line)
		}
	}
	return generalAdvice
}
