// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package repository_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var (
	namedTest    = regexp.MustCompile("`((?:Test|Fuzz)[A-Za-z0-9]+)`")
	declaredTest = regexp.MustCompile(`(?m)^func ((?:Test|Fuzz)[A-Za-z0-9]+)\(\w+ \*testing\.[TF]\)`)
)

// TestDesignsNameTests checks that the tests named in ARCHITECTURE.md and in DESIGN.md files exist.
func TestDesignsNameTests(t *testing.T) {
	named, declared := map[string][]string{}, map[string]bool{} // named is by path of the page
	err := filepath.WalkDir(".", func(path string, d fs.DirEntry, err error) error {
		isPage := filepath.Base(path) == "DESIGN.md" || path == "ARCHITECTURE.md"
		switch {
		case err != nil:
			return err
		case d.IsDir() && (strings.HasPrefix(d.Name(), ".") && path != "." || d.Name() == "bin"):
			return fs.SkipDir
		case !isPage && !strings.HasSuffix(path, "_test.go"):
			return nil
		}
		text, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		if isPage {
			for _, m := range namedTest.FindAllSubmatch(text, -1) {
				named[path] = append(named[path], string(m[1]))
			}
			return nil
		}
		for _, m := range declaredTest.FindAllSubmatch(text, -1) {
			declared[string(m[1])] = true
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	for path, names := range named {
		for _, name := range names {
			if !declared[name] {
				t.Errorf("%s names %s, which does not exist", path, name)
			}
		}
	}
	checkFoundAtLeast(t, "test names in ARCHITECTURE.md", len(named["ARCHITECTURE.md"]), 1)
	for _, layer := range layers {
		if len(named[filepath.Join(layer, "DESIGN.md")]) == 0 {
			t.Errorf("found no test name in %s/DESIGN.md", layer)
		}
	}
}
