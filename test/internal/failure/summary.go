// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package failure works out from the output of go test which tests failed and why. It writes the
// summary at the end of a run, which is often all that a CI system shows.
package failure

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/wherry-dev/wherry/internal/shellword"
)

// Failure describes a failed test, or a package that failed outside its tests.
type Failure struct {
	Package string // its directory, such as ./cache
	Test    string // empty for the package itself
	Reason  string // one line with the file, the line and the message
	Command string // the make command that tests the package with the same flags
}

// maxExplained keeps a summary within 50 lines.
const maxExplained = 24

// Summary formats failures, or returns "" if there are none. The first line names them all, and is
// how .ci/steps finds the summary. After that, each failure is shown with its reason and a command
// to rerun it.
func Summary(failures []Failure) string {
	if len(failures) == 0 {
		return ""
	}

	// A single build error can fail many packages, and a single bug many cases. List one failure of
	// each kind first, so that the repeats don't push out the others.
	var first, similar []Failure
	for _, f := range failures {
		if slices.ContainsFunc(first, f.resembles) {
			similar = append(similar, f)
		} else {
			first = append(first, f)
		}
	}

	var names []string
	var details strings.Builder
	for i, f := range slices.Concat(first, similar) {
		if name := cmp.Or(topLevel(f.Test), f.Package); !slices.Contains(names, name) {
			names = append(names, name)
		}
		if i < maxExplained {
			fmt.Fprintf(&details, "  %s: %s\n      %s\n", cmp.Or(f.Test, f.Package), f.Reason, f.repetition())
		}
	}
	if more := len(failures) - maxExplained; more > 0 {
		fmt.Fprintf(&details, "  The output above has %d more.\n", more)
	}

	return fmt.Sprintf("%d failed: %s\n%s", len(failures), strings.Join(names, ", "), &details)
}

func (f Failure) resembles(other Failure) bool {
	if f.Reason == other.Reason {
		return true
	}
	return f.Package == other.Package && topLevel(f.Test) == topLevel(other.Test)
}

// repetition returns the command that reruns only this test.
func (f Failure) repetition() string {
	command := f.Command + " PKG=" + f.Package
	if f.Test == "" {
		return command
	}
	return command + " RUN=" + shellword.Quote(Pattern(f.Test))
}

// topLevel returns the name of the top-level test function for a test or subtest.
func topLevel(test string) string {
	name, _, _ := strings.Cut(test, "/")
	return name
}
