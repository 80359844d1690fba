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

// A section of the changelog is that of a release, or of what is not released yet. Its heading may begin with a version, and may end
// with a commit in parentheses.
type section struct {
	heading, version, commit string
	line                     int
}

// sections returns those of a changelog, the newest first.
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

// whereToRead says which sections of a changelog are new to a project that moves between two Wherrys. It returns "" if none is.
func whereToRead(ctx context.Context, changelog string, from, to origin.Origin) string {
	const unknown = "Read it from the top, down to the release that the project had."
	text, err := os.ReadFile(changelog)
	switch {
	case from == to && to.Checkout == "":
		return ""
	case err != nil || from == to: // a checkout was updated in place, and nothing tells from which commit
		return unknown
	}
	all := sections(string(text))
	for i, s := range all {
		switch {
		case !from.Includes(ctx, s.version, s.commit):
		case i == 0:
			return ""
		default:
			return fmt.Sprintf("Start reading at %q in line %d. The sections above it are newer.", all[i-1].heading, all[i-1].line)
		}
	}
	return unknown
}
