// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package repository_test

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// scaffold is the operator that wherry new writes.
const scaffold = "examples/operator"

// TestScaffoldCanBeCopied checks that the scaffold contains its own path only in go.mod, PROJECT and imports, so that
// gonew can copy it too.
func TestScaffoldCanBeCopied(t *testing.T) {
	imported := regexp.MustCompile(`(?m)^\t(\w+ )?"` + module + "/" + scaffold + `(/[\w/]+)?"$`)
	imports := 0
	walkScaffold(t, func(path string, content []byte) {
		switch name := filepath.Base(path); {
		case slices.Contains([]string{"go.mod", "PROJECT"}, name):
			return
		case filepath.Ext(name) == ".go":
			imports += len(imported.FindAll(content, -1))
			content = imported.ReplaceAll(content, nil)
		}
		if bytes.Contains(content, []byte(scaffold)) {
			t.Errorf("%s contains %s, which would be wrong in a copy", path, scaffold)
		}
	})
	if imports == 0 {
		t.Error("found no import of the scaffold's own packages")
	}
}

// walkScaffold calls visit for each file of the scaffold, except what make writes there.
func walkScaffold(t *testing.T, visit func(path string, content []byte)) {
	t.Helper()
	err := filepath.WalkDir(scaffold, func(path string, d fs.DirEntry, err error) error {
		if err != nil || strings.HasSuffix(path, ".test") {
			return err
		}
		if d.IsDir() {
			if d.Name() == "bin" || d.Name() == "dist" || d.Name() == ".wherry" {
				return fs.SkipDir
			}
			return nil
		}
		content, err := os.ReadFile(path)
		if err == nil {
			visit(path, content)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}
