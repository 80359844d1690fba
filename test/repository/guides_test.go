// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package repository_test

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

const guidesDir = "examples/guides"

var (
	// guideRow matches a table row that begins with a link, and captures the link's target.
	guideRow = regexp.MustCompile(`(?m)^\| \[[^\]]+\]\(([^)]+)\) \|.*$`)
	// fieldOwnerLiteral captures the name in a field such as FieldOwner: "site-data".
	fieldOwnerLiteral = regexp.MustCompile(`FieldOwner: +"([^"]+)"`)
)

// Two sets with the same FieldOwner prune each other's children, so people who combine the guides'
// files rely on the README to list every file with all its FieldOwners.
func TestGuidesReadmeListsEachFileAndFieldOwner(t *testing.T) {
	readme := readText(t, guidesDir+"/README.md")

	fieldOwners := 0
	for path, source := range readAll(t, ".go") {
		path = filepath.ToSlash(path)
		if !within(path, guidesDir) || filepath.Base(path) == "doc.go" || strings.HasSuffix(path, "_test.go") {
			continue
		}

		row, found := rowOfGuideFile(readme, path)
		if !found {
			t.Errorf("%s/README.md has no row for %s", guidesDir, path)
			continue
		}
		for _, match := range fieldOwnerLiteral.FindAllStringSubmatch(source, -1) {
			fieldOwners++
			if name := match[1]; !strings.Contains(row, "`"+name+"`") {
				t.Errorf("%s has the FieldOwner %q, which its row in the README lacks:\n%s", path, name, row)
			}
		}
	}
	checkFoundAtLeast(t, "FieldOwners", fieldOwners, 10)
}

// rowOfGuideFile returns the README's row for a file, or for a directory that contains the file.
func rowOfGuideFile(readme, path string) (row string, found bool) {
	for _, match := range guideRow.FindAllStringSubmatch(readme, -1) {
		if target := match[1]; within(path, guidesDir+"/"+target) {
			return match[0], true
		}
	}
	return "", false
}
