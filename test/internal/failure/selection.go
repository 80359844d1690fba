// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package failure

import (
	"regexp"
	"slices"
	"strings"
)

// Pattern returns the go test -run pattern that selects exactly this test, such as ^TestA$/^b$ for
// TestA/b.
func Pattern(test string) string {
	return "^" + strings.ReplaceAll(regexp.QuoteMeta(test), "/", "$/^") + "$"
}

// OnlySkipped reports whether a run skipped every test that it selected, given the names of the
// passed and skipped tests. The parent of a skipped subtest doesn't count as passed, even though go
// test reports it that way.
func OnlySkipped(passed, skipped []string) bool {
	for _, test := range passed {
		isSubtest := func(other string) bool { return strings.HasPrefix(other, test+"/") }
		if !slices.ContainsFunc(skipped, isSubtest) {
			return false
		}
	}
	return len(skipped) > 0
}
