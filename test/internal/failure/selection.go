// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package failure

import (
	"regexp"
	"slices"
	"strings"
)

// Pattern returns the value of go test -run that selects exactly this test. For TestA/b, that is
// ^TestA$/^b$.
func Pattern(test string) string {
	return "^" + strings.ReplaceAll(regexp.QuoteMeta(test), "/", "$/^") + "$"
}

// OnlySkipped reports whether a run has skipped all that it selected, given the names of its passed
// and skipped tests. The parent of a skipped subtest does not count, although go test lets it pass.
func OnlySkipped(passed, skipped []string) bool {
	for _, test := range passed {
		isSubtest := func(other string) bool { return strings.HasPrefix(other, test+"/") }
		if !slices.ContainsFunc(skipped, isSubtest) {
			return false
		}
	}
	return len(skipped) > 0
}
