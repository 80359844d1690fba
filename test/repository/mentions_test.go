// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package repository_test

import (
	"regexp"
	"strings"
	"testing"
)

var (
	// mention matches the path of a page of the manual, alone or at the end of a URL, with its
	// anchor.
	mention = regexp.MustCompile(`((?:docs|docs/patterns|compat|test/apiserver)/[A-Za-z0-9_-]+\.md)(#[a-z0-9_-]+)?`)
	// mentionByTitle captures the heading and the page in a text such as
	// `see "In a cluster" in Wherry's docs/debugging.md`.
	mentionByTitle = regexp.MustCompile(`"([A-Z][^"\n]+)" in (?:Wherry's )?` + "`?" + `((?:docs|docs/patterns|compat)/[A-Za-z0-9_-]+\.md)`)
	// userFacingExts are the extensions of the files with messages, Go documentation, templates,
	// alerts and the dashboard.
	userFacingExts = []string{".go", ".txtar", ".tpl", ".yaml", ".json"}
)

// checkMentions checks that each page and heading mentioned in text exists. It returns the number
// of mentions. where describes the text in failures.
func checkMentions(t *testing.T, where, text string) int {
	t.Helper()
	mentions := mention.FindAllStringSubmatch(text, -1)
	for _, match := range mentions {
		page, anchor := match[1], strings.TrimPrefix(match[2], "#")
		if err := checkLink(page, anchor); err != nil {
			t.Errorf("%s sends users to %s: %v", where, match[0], err)
		}
	}

	for _, match := range mentionByTitle.FindAllStringSubmatch(text, -1) {
		title, page := match[1], match[2]
		if err := checkLink(page, anchorOf(title)); err != nil {
			t.Errorf("%s sends users to %s: %v", where, match[0], err)
		}
	}
	return len(mentions)
}

// Error messages, comments and templates refer users to pages of the manual, which must exist.
func TestPagesThatTheCodeNamesExist(t *testing.T) {
	seen := 0
	for _, ext := range userFacingExts {
		for path, text := range readAll(t, ext) {
			if !strings.HasSuffix(path, "_test.go") {
				seen += checkMentions(t, path, text)
			}
		}
	}
	checkFoundAtLeast(t, "mentions", seen, 5)
}
