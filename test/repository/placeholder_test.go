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
	placeholderFetch = regexp.MustCompile(strings.Join([]string{
		`(go get|git clone|git submodule add|gonew) .*github\.com[/:]wherry-dev\b`,
		`github\.com/wherry-dev/\S*@`, // go run, go install and go mod download
		`=> github\.com/wherry-dev/`,  // a replace directive
		`/cmd/wherry@`,                // a message that gets the module path from a constant
		`wherry upgrade( --scaffold)? \[?(VERSION|latest|main|v\d)`, // without a version, it keeps a clone
	}, "|"))

	// firstPublication matches the steps in MAINTAINING.md that hold the texts for later.
	firstPublication = regexp.MustCompile(`(?s)\n## The first publication\n.*?(\n## |$)`)
)

// placeholderLines returns the lines that link to the placeholder address, and those that fetch
// from it without GOPRIVATE in the same line or the five before it.
func placeholderLines(text string) (found []string) {
	lines := strings.Split(text, "\n")
	isPrivate := func(line string) bool { return strings.Contains(line, "GOPRIVATE") }
	for i, line := range lines {
		links := placeholderLink.MatchString(line) && !strings.Contains(line, ".insteadOf ")
		fetches := placeholderFetch.MatchString(line) && !slices.ContainsFunc(lines[max(0, i-5):i+1], isPrivate)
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
			if path == "MAINTAINING.md" {
				text = firstPublication.ReplaceAllString(text, "$1")
			}

			for _, line := range placeholderLines(text) {
				t.Errorf(`%s has %q: name a file instead of a link, and remove the command or set GOPRIVATE before it`, path, line)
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
		{"Once Wherry is published:\n\ngo get " + module, 1},
		{"git config url.mine.insteadOf https://" + module + "\ngo get " + module, 1},
		{"go env -w GOPRIVATE=" + module + "\ngit config url.mine.insteadOf https://" + module + "\ngo get " + module, 0},
		{"GOPRIVATE" + strings.Repeat("\n", 6) + "go get " + module, 1},
		{"replace sigs.k8s.io/controller-runtime => " + module + "/compat latest", 1},
		{"replace " + module + " => ../wherry", 0},
		{`command := "go run " + Root + "/cmd/wherry@latest"`, 1},
		{"wherry upgrade latest", 1},
		{"wherry upgrade --scaffold v0.7.0", 1},
		{"Run `wherry upgrade VERSION`.", 1},
		{"wherry upgrade --scaffold", 0},
		{"go run " + module + "/test/envtest/build", 0}, // go.mod says where the module is
	} {
		if got := placeholderLines(c.text); len(got) != c.want {
			t.Errorf("%q: got %q, want %d lines", c.text, got, c.want)
		}
	}
}
