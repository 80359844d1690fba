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

// Every page must be reachable: the README links to the table of contents, which lists each page.
func TestContentsListEachPageOnce(t *testing.T) {
	const contents = "docs/README.md"
	if !strings.Contains(readText(t, "README.md"), "]("+contents+")") {
		t.Errorf("README.md does not link to %s", contents)
	}

	// Count the links in the section "Pages", which ends at the next heading.
	_, table, _ := strings.Cut(readText(t, contents), "\n## Pages\n")
	table, _, _ = strings.Cut(table, "\n## ")
	linkCount := map[string]int{}
	for _, match := range link.FindAllStringSubmatch(table, -1) {
		linkCount[path.Join("docs", match[1])]++
	}

	for _, page := range pages(t) {
		page = filepath.ToSlash(page)
		if page == "README.md" || page == contents {
			continue
		}
		if linkCount[page] != 1 {
			t.Errorf("%s has %d entries for %s, want one", contents, linkCount[page], page)
		}
	}
}

// The manual has no sidebar, so a reader who lands on a guide needs a link to the others.
func TestGuidesLinkBackToTheContents(t *testing.T) {
	for _, page := range pages(t) {
		if filepath.Base(page) == "README.md" {
			continue
		}

		want := "[All guides](README.md)"
		if filepath.Dir(page) != "docs" {
			want = "[All guides](../README.md)"
		}

		_, belowTitle, _ := strings.Cut(readText(t, page), "\n\n")
		got, _, _ := strings.Cut(belowTitle, "\n")
		if got != want {
			t.Errorf("%s: the line below the title is %q, want %q", page, got, want)
		}
	}
}

var (
	contentsLine   = regexp.MustCompile(`(?m)^Contents: .+$`)
	sectionHeading = regexp.MustCompile(`(?m)^## (.+)$`)
)

// A long page has a line of contents, which must not miss a section that is added later.
func TestLinesOfContentsLinkEachSection(t *testing.T) {
	seen := 0
	for page, text := range readAll(t, ".md") {
		contents := contentsLine.FindString(text)
		if contents == "" {
			continue
		}

		seen++
		for _, match := range sectionHeading.FindAllStringSubmatch(text, -1) {
			title := match[1]
			if target := "(#" + anchorOf(title) + ")"; !strings.Contains(contents, target) {
				t.Errorf("%s: the line of contents lacks [%s]%s", page, title, target)
			}
		}
	}
	checkFoundAtLeast(t, "lines of contents", seen, 5)
}

// importRow matches a row of docs/imports.md: Wherry's package, and controller-runtime's if it has
// one.
var importRow = regexp.MustCompile(`(?m)^\| ([a-z/]+) \| (?:(pkg/[a-z/]+) )?\|`)

// docs/imports.md maps controller-runtime's packages to Wherry's. For each package, it must name
// the one that the alias file in compat really imports.
func TestImportPathsAgreeWithCompat(t *testing.T) {
	page := strings.ReplaceAll(readText(t, "docs/imports.md"), "`", "")
	documentedPackage := map[string]string{} // by the path of the alias file
	for _, row := range importRow.FindAllStringSubmatch(page, -1) {
		wherryPackage, upstreamPackage := row[1], row[2]
		if _, err := os.Stat(wherryPackage); err != nil {
			t.Errorf("docs/imports.md: %v", err)
		}
		documentedPackage[path.Join("compat", upstreamPackage, "alias.go")] = wherryPackage
	}

	seen := 0
	for file, text := range readAll(t, ".go") {
		file = filepath.ToSlash(file)
		if !strings.HasPrefix(file, "compat/pkg/") || path.Base(file) != "alias.go" {
			continue
		}
		seen++
		if !strings.Contains(text, module+"/"+documentedPackage[file]+`"`) {
			t.Errorf("docs/imports.md lacks the right row for %s: it has %q", path.Dir(file), documentedPackage[file])
		}
	}
	checkFoundAtLeast(t, "packages in compat", seen, 5)
}
