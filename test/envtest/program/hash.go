// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package program

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// isBuildInput reports whether a file or directory can affect the API server binary. Files of
// unknown types count as inputs, because they may be embedded, and a needless build is better than
// a wrong binary.
func isBuildInput(name string) bool {
	// These files don't affect the build: go.sum only verifies the versions that go.mod selects, and
	// the go command adds LICENSE to a module when it is downloaded.
	if slices.Contains([]string{"go.sum", "LICENSE", "bin"}, name) {
		return false
	}

	base := path.Base(name)
	if strings.HasPrefix(base, ".") || strings.HasSuffix(base, "~") || base == "testdata" {
		return false
	}
	return !strings.HasSuffix(name, "_test.go") && !slices.Contains([]string{".md", ".test", ".prof"}, path.Ext(base))
}

// sourceID identifies a version of the API server's source, so that a binary built from the same
// source can be found. It hashes the names and contents of the files in dir that isBuildInput selects,
// and gives the same result on every machine.
func sourceID(dir string) (string, error) {
	var manifest []byte
	err := walk(dir, func(name string, _ fs.DirEntry) error {
		content, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			return err
		}

		// Normalize line endings, because Git may check files out with CRLF on Windows.
		content = bytes.ReplaceAll(content, []byte("\r\n"), []byte("\n"))
		manifest = fmt.Appendf(manifest, "%s %x\n", name, sha256.Sum256(content))
		return nil
	})
	return fmt.Sprintf("source-%.6x", sha256.Sum256(manifest)), err
}

// walk calls visit for each file below dir that isBuildInput selects, in lexical order. It skips the
// directories that isBuildInput rejects.
func walk(dir string, visit func(name string, d fs.DirEntry) error) error {
	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil || name == ".":
			return err
		case d.IsDir() && !isBuildInput(name):
			return fs.SkipDir
		case d.IsDir() || !isBuildInput(name):
			return nil
		}
		return visit(name, d)
	})
	if err != nil {
		return fmt.Errorf("read the API server's source: %w", err)
	}
	return nil
}
