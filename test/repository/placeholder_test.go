// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package repository_test

import (
	"go/scanner"
	"go/token"
	"regexp"
	"slices"
	"strings"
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

var (
	// placeholderFetch matches a command that downloads from the placeholder address.
	placeholderFetch = regexp.MustCompile(`(go get|git clone) .*github\.com[/:]wherry-dev\b|go (install|run) .*github\.com/wherry-dev/\S*@`)
	// fetchCondition matches the words that limit such a command to a published or private Wherry.
	fetchCondition = regexp.MustCompile(`(?i)once Wherry is published|latest published version|\.insteadOf `)
)

// placeholderLines returns the lines that link to the placeholder address, and those that fetch
// from it without a condition in the same line or the five before it.
func placeholderLines(text string) (found []string) {
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		links := placeholderLink.MatchString(line) && !strings.Contains(line, ".insteadOf ")
		fetches := placeholderFetch.MatchString(line) && !slices.ContainsFunc(lines[max(0, i-5):i+1], fetchCondition.MatchString)
		if links || fetches {
			found = append(found, line)
		}
	}
	return found
}

func TestNoTextSendsReadersToThePlaceholder(t *testing.T) {
	for _, ext := range []string{".md", ".txtar", ".txt", ".sh", ".go"} {
		files := readAll(t, ext)
		if len(files) == 0 {
			t.Errorf("found no %s files", ext)
		}

		for path, text := range files {
			if strings.HasSuffix(path, "_test.go") {
				continue
			}
			for _, line := range placeholderLines(text) {
				t.Errorf(`%s has %q: name a file instead of a link, and put "once Wherry is published" before a command`, path, line)
			}
		}
	}
}

func TestPlaceholderLines(t *testing.T) {
	const module = "github.com/" + "wherry-dev/wherry" // in two parts, so that a move to another path leaves it
	for _, c := range []struct {
		text string
		want int
	}{
		{"[Wherry](https://" + module + ")", 1},
		{"go get " + module, 1},
		{"go install " + module + "/cmd/wherry@latest", 1},
		{"Once Wherry is published:\n\ngo get " + module, 0},
		{"git config url.mine.insteadOf https://" + module + "\ngo get " + module, 0},
		{"go run " + module + "/test/envtest/build", 0}, // go.mod says where the module is
	} {
		if got := placeholderLines(c.text); len(got) != c.want {
			t.Errorf("%q: got %q, want %d lines", c.text, got, c.want)
		}
	}
}
