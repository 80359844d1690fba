// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package repository_test

import (
	"go/scanner"
	"go/token"
	"regexp"
	"slices"
	"testing"
)

// placeholderLink matches a URL at the module's placeholder address, or of its documentation.
var placeholderLink = regexp.MustCompile(`https?://(?:www\.|pkg\.go\.dev/)?github\.com/wherry-dev\b\S*`)

// placeholderLinks returns such URLs in the comments of a Go file.
func placeholderLinks(source string) (links []string) {
	var s scanner.Scanner
	s.Init(token.NewFileSet().AddFile("", -1, len(source)), []byte(source), nil, scanner.ScanComments)

	for {
		_, kind, text := s.Scan()
		if kind == token.EOF {
			return links
		}
		if kind == token.COMMENT {
			links = append(links, placeholderLink.FindAllString(text, -1)...)
		}
	}
}

// Anybody could register the placeholder's address, so no reader may be sent there.
func TestCommentsDoNotLinkToThePlaceholder(t *testing.T) {
	files := readAll(t, ".go")
	for path, text := range files {
		for _, url := range placeholderLinks(text) {
			t.Errorf(`%s links to %s: name the file instead, as in "docs/cache.md in Wherry's repository"`, path, url)
		}
	}

	if len(files) < 5 {
		t.Errorf("found only %d Go files", len(files))
	}
}

func TestPlaceholderLinks(t *testing.T) {
	const (
		page      = "https://github.com/wherry-dev/wherry/blob/main/LICENSE"
		reference = "https://pkg.go.dev/github.com/wherry-dev/wherry"
	)
	for source, want := range map[string][]string{
		"// [guide]: " + page + "\npackage p":     {page},
		"package p /* see " + reference + " */":   {reference},
		"// [github.com/wherry-dev/wherry/cache]": nil,
		"// https://github.com/kubernetes/api":    nil,
		`const url = "` + page + `"`:              nil,
	} {
		if got := placeholderLinks(source); !slices.Equal(got, want) {
			t.Errorf("%q: got %q, want %q", source, got, want)
		}
	}
}
