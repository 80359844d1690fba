// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestContributingNamesTests checks the column "tested by" in CONTRIBUTING.md: each of its patterns must select tests.
func TestContributingNamesTests(t *testing.T) {
	page, err := os.ReadFile(filepath.Join(root, "CONTRIBUTING.md"))
	must(t, err)
	cells := regexp.MustCompile("(?m)\\| `(\\./[^`]+)` \\|$").FindAllStringSubmatch(string(page), -1)
	if len(cells) < 40 {
		t.Fatalf("found only %d rows", len(cells))
	}
	for _, cell := range cells {
		for pattern := range strings.FieldsSeq(cell[1]) {
			folders, err := packageFolders(root, path.Clean(pattern))
			must(t, err)
			if !slices.ContainsFunc(folders, func(folder string) bool { return hasTests(root, folder) }) {
				t.Errorf("%s has no tests", pattern)
			}
		}
	}
}
