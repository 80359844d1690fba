// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package repository_test

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var (
	// citedTest captures the name of a test that Markdown text has in backquotes.
	citedTest = regexp.MustCompile("`((?:Test|Fuzz)[A-Za-z0-9]+)`")
	// declaredTest captures the name in the declaration of a test or fuzz test.
	declaredTest = regexp.MustCompile(`(?m)^func ((?:Test|Fuzz)[A-Za-z0-9]+)\(\w+ \*testing\.[TF]\)`)
)

// Design notes cite tests as evidence. Each cited test must exist, and the notes of each layer must
// cite at least one.
func TestDesignsNameTests(t *testing.T) {
	declared := map[string]bool{}
	for path, source := range readFilesWithExt(t, ".go") {
		if !strings.HasSuffix(path, "_test.go") {
			continue
		}
		for _, match := range declaredTest.FindAllStringSubmatch(source, -1) {
			declared[match[1]] = true
		}
	}

	for path, text := range readFilesWithExt(t, ".md") {
		if filepath.Base(path) != "DESIGN.md" {
			continue
		}
		for _, match := range citedTest.FindAllStringSubmatch(text, -1) {
			if name := match[1]; !declared[name] {
				t.Errorf("%s names %s, which does not exist", path, name)
			}
		}
	}

	for _, layer := range layers {
		if !citedTest.MatchString(readText(t, filepath.Join(layer, "DESIGN.md"))) {
			t.Errorf("found no test name in %s/DESIGN.md", layer)
		}
	}
}
