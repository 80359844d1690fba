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

// Until Wherry is published, its module path is a placeholder that anybody could register. The
// tests in this file make sure that no text tells readers to visit it or to download from it.

// placeholderLink matches a URL at the module's placeholder address, or of its documentation.
var placeholderLink = regexp.MustCompile(`https?://(?:www\.|pkg\.go\.dev/)?github\.com/wherry-dev\b\S*`)

// placeholderLinks returns the matches of placeholderLink in the comments of a Go file.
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

// Documentation tools turn a URL in a Go comment into a link, so none may lead to the placeholder.
func TestCommentsDoNotLinkToThePlaceholder(t *testing.T) {
	files := readAll(t, ".go")
	for path, text := range files {
		for _, url := range placeholderLinks(text) {
			t.Errorf(`%s links to %s: name the file instead, as in "docs/cache.md in Wherry's repository"`, path, url)
		}
	}

	checkFoundAtLeast(t, "Go files", len(files), 5)
}

// The search above finds only URLs of the placeholder, and only in comments.
func TestPlaceholderLinks(t *testing.T) {
	const (
		page      = "https://github.com/wherry-dev/wherry/blob/main/LICENSE"
		reference = "https://pkg.go.dev/github.com/wherry-dev/wherry"
	)
	for name, test := range map[string]struct {
		source string
		want   []string
	}{
		"line comment":  {source: "// [guide]: " + page + "\npackage p", want: []string{page}},
		"block comment": {source: "package p /* see " + reference + " */", want: []string{reference}},
		"Go doc link":   {source: "// [github.com/wherry-dev/wherry/cache]"},
		"other project": {source: "// https://github.com/kubernetes/api"},
		"not a comment": {source: `const url = "` + page + `"`},
	} {
		if got := placeholderLinks(test.source); !slices.Equal(got, test.want) {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

// placeholderFetch matches a command that downloads from the placeholder address.
var placeholderFetch = regexp.MustCompile(strings.Join([]string{
	`(go get|git clone|git submodule add|gonew) .*github\.com[/:]wherry-dev\b`,
	`github\.com/wherry-dev/\S*@`, // go run, go install and go mod download
	`=> github\.com/wherry-dev/`,  // a replace directive
	`/cmd/wherry@`,                // a message that gets the module path from a constant
	`wherry upgrade( --scaffold)? \[?(VERSION|latest|main|v\d)`, // without a version, it keeps a clone
}, "|"))

// placeholderLines returns the lines that link to the placeholder address, and those that fetch
// from it without GOPRIVATE in the same line or the five before it.
func placeholderLines(text string) (found []string) {
	lines := strings.Split(text, "\n")
	setsGOPRIVATE := func(line string) bool { return strings.Contains(line, "GOPRIVATE") }
	for i, line := range lines {
		isGitRedirect := strings.Contains(line, ".insteadOf ")
		isPrivate := slices.ContainsFunc(lines[max(0, i-5):i+1], setsGOPRIVATE)
		links := placeholderLink.MatchString(line) && !isGitRedirect
		fetches := placeholderFetch.MatchString(line) && !isPrivate
		if links || fetches {
			found = append(found, line)
		}
	}
	return found
}

// No page, template, script or message may link to the placeholder or download from it.
func TestNoTextSendsReadersToThePlaceholder(t *testing.T) {
	for _, ext := range []string{".md", ".txtar", ".txt", ".sh", ".go"} {
		files := readAll(t, ext)
		if len(files) == 0 {
			t.Errorf("found no %s files", ext)
		}

		for path, text := range files {
			// PUBLISHING.md has the texts to use once the address is real.
			if strings.HasSuffix(path, "_test.go") || path == "PUBLISHING.md" {
				continue
			}

			for _, line := range placeholderLines(text) {
				t.Errorf("%s has %q: name a file instead of a link, "+
					"and remove the command or set GOPRIVATE before it", path, line)
			}
		}
	}
}

// The search above reports links and public downloads, but not the use of a clone or private host.
func TestPlaceholderLines(t *testing.T) {
	// The path is in two parts, so that a search and replace of the module path leaves it alone.
	const module = "github.com/" + "wherry-dev/wherry"
	const gitRedirect = "git config url.mine.insteadOf https://" + module + "\n"

	rejected := map[string]string{
		"link":                  "[Wherry](https://" + module + ")",
		"go get":                "go get " + module,
		"go install":            "go install " + module + "/cmd/wherry@latest",
		"go get after a caveat": "Once Wherry is published:\n\ngo get " + module,
		"redirect only":         gitRedirect + "go get " + module,
		"GOPRIVATE too far up":  "GOPRIVATE" + strings.Repeat("\n", 6) + "go get " + module,
		"remote replacement":    "replace sigs.k8s.io/controller-runtime => " + module + "/compat latest",
		"path from a constant":  `command := "go run " + Root + "/cmd/wherry@latest"`,
		"upgrade to latest":     "wherry upgrade latest",
		"upgrade to a version":  "wherry upgrade --scaffold v0.7.0",
		"upgrade in a sentence": "Run `wherry upgrade VERSION`.",
	}
	for name, text := range rejected {
		if got := placeholderLines(text); len(got) != 1 {
			t.Errorf("%s: got %q, want one line", name, got)
		}
	}

	accepted := map[string]string{
		"GOPRIVATE and redirect": "go env -w GOPRIVATE=" + module + "\n" + gitRedirect + "go get " + module,
		"local replacement":      "replace " + module + " => ../wherry",
		"upgrade from a clone":   "wherry upgrade --scaffold",
		"go run through go.mod":  "go run " + module + "/test/envtest/build",
	}
	for name, text := range accepted {
		if got := placeholderLines(text); len(got) != 0 {
			t.Errorf("%s: got %q, want no lines", name, got)
		}
	}
}
