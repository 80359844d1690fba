// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"path"
	"slices"
	"strings"
	"testing"
)

// TestContributingNamesTests checks the column "tested by" in CONTRIBUTING.md: each of its patterns
// must select tests.
func TestContributingNamesTests(t *testing.T) {
	// The last cell of a table row, such as: | `./cache ./test/integration/cache` |
	const testedByCell = "\\| `(\\./[^`]+)` \\|$"
	cells := found(t, "CONTRIBUTING.md", testedByCell)
	if len(cells) < 40 {
		t.Fatalf("found only %d rows, want at least 40: has the table's format changed?", len(cells))
	}

	for _, cell := range cells {
		for pattern := range strings.FieldsSeq(cell) {
			folders, err := packageFolders(root, path.Clean(pattern))
			must(t, err)
			if !slices.ContainsFunc(folders, func(folder string) bool { return hasTests(root, folder) }) {
				t.Errorf("%s has no tests", pattern)
			}
		}
	}
}
