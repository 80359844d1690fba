// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package repository_test

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// manualPages returns the paths of the pages in docs, and of the READMEs that show Go code.
func manualPages(t *testing.T) []string {
	t.Helper()
	docs, err := filepath.Glob("docs/*.md")
	if err != nil || len(docs) == 0 {
		t.Fatalf("found no page in docs: %v", err)
	}
	return append(docs, "README.md", "examples/replicaset/README.md")
}

// goSnippets returns the Go blocks of a page.
func goSnippets(page string) (blocks []string) {
	for {
		_, afterFence, found := strings.Cut(page, "\n```go\n")
		if !found {
			return blocks
		}

		block, rest, _ := strings.Cut(afterFence, "\n```")
		blocks = append(blocks, block)
		page = rest
	}
}

// normalize removes indentation and blank lines, so that a snippet matches code at any indentation.
func normalize(text string) string {
	var b strings.Builder
	b.WriteByte('\n') // so that a snippet matches only from the start of a line
	for line := range strings.Lines(text) {
		if line = strings.TrimSpace(line); line != "" {
			b.WriteString(line + "\n")
		}
	}
	return b.String()
}

// Each Go snippet in the manual must be copied from a Go file of the repository, so that it cannot
// go out of date unnoticed.
func TestSnippetsCompile(t *testing.T) {
	var sources []string
	for _, source := range readFilesWithExt(t, ".go") {
		sources = append(sources, normalize(source))
	}

	seen := 0
	for _, page := range manualPages(t) {
		for _, snippet := range goSnippets(readText(t, page)) {
			seen++
			want := normalize(snippet)
			hasSnippet := func(source string) bool { return strings.Contains(source, want) }
			if !slices.ContainsFunc(sources, hasSnippet) {
				t.Errorf("%s: no Go file contains these lines:\n%s", page, snippet)
			}
		}
	}
	checkFoundAtLeast(t, "snippets", seen, 5)
}

var (
	// relativeLink captures the path and the anchor of a Markdown link without a URL scheme.
	relativeLink = regexp.MustCompile(`\]\(([^)#:\s]*)(?:#([^)]+))?\)`)
	fencedCode   = regexp.MustCompile("(?s)```.*?```")
	heading      = regexp.MustCompile(`(?m)^#+ (.+)$`)
	notInAnchor  = regexp.MustCompile(`[^a-z0-9_ -]`)
)

// anchorOf returns the anchor that GitHub gives a heading.
func anchorOf(title string) string {
	return strings.ReplaceAll(notInAnchor.ReplaceAllString(strings.ToLower(title), ""), " ", "-")
}

// checkLink returns an error if the file, or the heading with this anchor in it, does not exist.
func checkLink(file, anchor string) error {
	if anchor == "" {
		_, err := os.Stat(file)
		return err
	}

	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	for _, match := range heading.FindAllStringSubmatch(string(text), -1) {
		if anchorOf(match[1]) == anchor {
			return nil
		}
	}
	return fmt.Errorf("%s has no heading for #%s", file, anchor)
}

// Every relative link in a Markdown file must lead to an existing file and heading.
func TestLinks(t *testing.T) {
	seen := 0
	for page, text := range readFilesWithExt(t, ".md") {
		prose := fencedCode.ReplaceAllString(text, "") // a generic call, f[T](x), looks like a link
		for _, match := range relativeLink.FindAllStringSubmatch(prose, -1) {
			seen++
			target := cmp.Or(match[1], filepath.Base(page)) // no path means the same page
			anchor := match[2]
			if err := checkLink(filepath.Join(filepath.Dir(page), target), anchor); err != nil {
				t.Errorf("%s: %v", page, err)
			}
		}
	}
	checkFoundAtLeast(t, "links", seen, 5)
}
