// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package repository_test

import (
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestContentsListEachPageOnce(t *testing.T) {
	const contents = "docs/README.md"
	if !strings.Contains(readText(t, "README.md"), "]("+contents+")") {
		t.Errorf("README.md does not link to %s", contents)
	}

	_, table, _ := strings.Cut(readText(t, contents), "\n## Pages\n")
	table, _, _ = strings.Cut(table, "\n## ")
	entries := map[string]int{}
	for _, m := range link.FindAllStringSubmatch(table, -1) {
		entries[path.Join("docs", m[1])]++
	}

	for _, page := range pages(t) {
		page = filepath.ToSlash(page)
		if entries[page] != 1 && page != "README.md" && page != contents {
			t.Errorf("the section Pages of %s has %d entries for %s, want one", contents, entries[page], page)
		}
	}
}

// importRow matches a row of docs/imports.md: Wherry's package, and controller-runtime's if it has one.
var importRow = regexp.MustCompile(`(?m)^\| ([a-z/]+) \| (?:(pkg/[a-z/]+) )?\|`)

// The aliases in compat say which package of Wherry corresponds to each of controller-runtime.
func TestImportPathsAgreeWithCompat(t *testing.T) {
	ours := map[string]string{} // by the path of the aliases
	for _, row := range importRow.FindAllStringSubmatch(strings.ReplaceAll(readText(t, "docs/imports.md"), "`", ""), -1) {
		_, err := os.Stat(row[1])
		if err != nil {
			t.Errorf("docs/imports.md: %v", err)
		}
		ours[path.Join("compat", row[2], "alias.go")] = row[1]
	}
	seen := 0
	for file, text := range readAll(t, ".go") {
		file = filepath.ToSlash(file)
		if !strings.HasPrefix(file, "compat/pkg/") || path.Base(file) != "alias.go" {
			continue
		}
		seen++
		if !strings.Contains(text, module+"/"+ours[file]+`"`) {
			t.Errorf("docs/imports.md lacks the right row for %s: it has %q", path.Dir(file), ours[file])
		}
	}
	if seen < 5 {
		t.Errorf("found only %d packages in compat", seen)
	}
}
