// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package failure finds out from the output of go test which tests have failed and why. It writes
// the summary at the end of a run, which is often all that a CI system shows.
package failure

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Failure is a failed test, or a package that has failed outside its tests.
type Failure struct {
	Package string // its directory, such as ./cache
	Test    string // empty for the package itself
	Reason  string // one line with the file, the line and the message
	Command string // the make command that tests the package with the same flags
}

// maxExplained keeps a summary within 50 lines.
const maxExplained = 24

// Summary names all failures in its first line, by which .ci/steps finds it. Then each has a line
// with its reason, and one with the command that repeats it. Without failures, it is empty.
func Summary(failures []Failure) string {
	if len(failures) == 0 {
		return ""
	}

	// One build error fails many packages, and one fault many cases. Those must not push out the
	// other failures, so the first of each kind comes first.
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

// repetition returns the command that runs only this test.
func (f Failure) repetition() string {
	command := f.Command + " PKG=" + f.Package
	if f.Test == "" {
		return command
	}
	return command + " RUN=" + Quote(Pattern(f.Test))
}

// Quote makes text one word for a shell.
func Quote(text string) string {
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}

// topLevel returns the name of the function of a test or subtest.
func topLevel(test string) string {
	name, _, _ := strings.Cut(test, "/")
	return name
}
