// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package repository_test

import (
	"cmp"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// pages returns the paths of the pages in docs, and of the READMEs that show Go code.
func pages(t *testing.T) []string {
	t.Helper()
	docs, err := filepath.Glob("docs/*.md")
	if err != nil || len(docs) == 0 {
		t.Fatalf("found no page in docs: %v", err)
	}
	patterns, err := filepath.Glob("docs/patterns/*.md")
	if err != nil || len(patterns) == 0 {
		t.Fatalf("found no page in docs/patterns: %v", err)
	}
	return append(append(docs, patterns...), "README.md", "examples/replicaset/README.md")
}

// snippets returns the Go blocks of a page.
func snippets(page string) (blocks []string) {
	for rest := page; ; {
		_, after, found := strings.Cut(rest, "\n```go\n")
		if !found {
			return blocks
		}
		block, left, _ := strings.Cut(after, "\n```")
		blocks, rest = append(blocks, block), left
	}
}

// normalize removes indentation and blank lines, so that a snippet matches code at any indentation.
func normalize(text string) string {
	var b strings.Builder
	b.WriteByte('\n')
	for line := range strings.Lines(text) {
		if line = strings.TrimSpace(line); line != "" {
			b.WriteString(line + "\n")
		}
	}
	return b.String()
}

// sources returns the normalized Go files of all modules, including test data.
func sources(t *testing.T) []string {
	t.Helper()
	var all []string
	for _, text := range readAll(t, ".go") {
		all = append(all, normalize(text))
	}
	return all
}

// readAll returns the files of all modules that have this extension, by path.
func readAll(t *testing.T, ext string) map[string]string {
	t.Helper()
	all := map[string]string{}
	err := filepath.WalkDir(".", func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && (strings.HasPrefix(d.Name(), ".") && path != "." || d.Name() == "bin") {
			return fs.SkipDir
		}
		if filepath.Ext(path) != ext {
			return nil
		}
		b, err := os.ReadFile(path)
		all[path] = string(b)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// TestSnippetsCompile checks that each Go snippet in the pages is part of a Go file in the repository.
func TestSnippetsCompile(t *testing.T) {
	code := sources(t)
	seen := 0
	for _, page := range pages(t) {
		b, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		for _, s := range snippets(string(b)) {
			seen++
			found := false
			for _, c := range code {
				found = found || strings.Contains(c, normalize(s))
			}
			if !found {
				t.Errorf("%s: no Go file contains these lines:\n%s", page, s)
			}
		}
	}
	if seen < 5 {
		t.Errorf("found only %d snippets", seen)
	}
}

var (
	link        = regexp.MustCompile(`\]\(([^)#:\s]*)(?:#([^)]+))?\)`) // not with a scheme
	heading     = regexp.MustCompile(`(?m)^#+ (.+)$`)
	notInAnchor = regexp.MustCompile(`[^a-z0-9_ -]`)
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
	for _, m := range heading.FindAllStringSubmatch(string(text), -1) {
		if anchorOf(m[1]) == anchor {
			return nil
		}
	}
	return fmt.Errorf("%s has no heading for #%s", file, anchor)
}

// TestLinks checks that the files and headings exist that any Markdown file links to.
func TestLinks(t *testing.T) {
	seen := 0
	for page, text := range readAll(t, ".md") {
		prose := regexp.MustCompile("(?s)```.*?```").ReplaceAllString(text, "") // a call of a generic function looks like a link
		for _, m := range link.FindAllStringSubmatch(prose, -1) {
			seen++
			if err := checkLink(filepath.Join(filepath.Dir(page), cmp.Or(m[1], filepath.Base(page))), m[2]); err != nil {
				t.Errorf("%s: %v", page, err)
			}
		}
	}
	if seen < 5 {
		t.Errorf("found only %d links", seen)
	}
}
