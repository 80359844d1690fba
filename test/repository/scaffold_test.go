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

// scaffoldDir is the operator that wherry new writes.
const scaffoldDir = "examples/operator"

// Users can copy the example project with gonew, which rewrites the module path only in go.mod and
// in imports. So no other place, apart from the metadata in PROJECT, may mention the project's
// path.
func TestScaffoldCanBeCopied(t *testing.T) {
	// A line of an import block, with an optional alias, that names a package of the project.
	ownImport := regexp.MustCompile(`(?m)^\t(\w+ )?"` + module + "/" + scaffoldDir + `(/[\w/]+)?"$`)
	importCount := 0

	walkScaffold(t, func(path string, content []byte) {
		switch name := filepath.Base(path); {
		case slices.Contains([]string{"go.mod", "PROJECT"}, name):
			return
		case filepath.Ext(name) == ".go":
			importCount += len(ownImport.FindAll(content, -1))
			content = ownImport.ReplaceAll(content, nil)
		}
		if bytes.Contains(content, []byte(scaffoldDir)) {
			t.Errorf("%s contains %s, which would be wrong in a copy", path, scaffoldDir)
		}
	})

	if importCount == 0 {
		t.Error("found no import of the scaffold's own packages")
	}
}

// walkScaffold calls visit for each file of the scaffold, except test binaries, other build output
// and cluster data.
func walkScaffold(t *testing.T, visit func(path string, content []byte)) {
	t.Helper()
	err := filepath.WalkDir(scaffoldDir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || strings.HasSuffix(path, ".test") {
			return err
		}
		if entry.IsDir() {
			if entry.Name() == "bin" || entry.Name() == "dist" || entry.Name() == ".wherry" {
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
