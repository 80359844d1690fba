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

// A fileFilter selects files and directories by their slash-separated paths in the server's module.
type fileFilter func(name string) bool

// isBuildInput reports whether a file or directory can change the binary. An unknown one counts,
// because it may be embedded, and a needless build is better than a wrong binary.
func isBuildInput(name string) bool {
	// go.sum only verifies what go.mod selects. The go command adds LICENSE to a downloaded module.
	if slices.Contains([]string{"go.sum", "LICENSE", "bin"}, name) {
		return false
	}

	base := path.Base(name)
	if strings.HasPrefix(base, ".") || strings.HasSuffix(base, "~") || base == "testdata" {
		return false
	}
	return isNotTest(name) && !slices.Contains([]string{".md", ".test", ".prof"}, path.Ext(base))
}

// isNotTest selects the files by which releases up to 0.9.0 named a directory of binaries.
func isNotTest(name string) bool { return !strings.HasSuffix(name, "_test.go") }

// sourceID returns a hash of the selected files in dir, which is the same on every machine.
func sourceID(dir string, selected fileFilter) (string, error) {
	var list []byte
	err := walk(dir, selected, func(name string, _ fs.DirEntry) error {
		content, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			return err
		}

		content = bytes.ReplaceAll(content, []byte("\r\n"), []byte("\n")) // Git writes these on Windows
		list = fmt.Appendf(list, "%s %x\n", name, sha256.Sum256(content))
		return nil
	})
	return fmt.Sprintf("source-%.6x", sha256.Sum256(list)), err
}

// walk calls visit for each selected file in dir, in lexical order.
func walk(dir string, selected fileFilter, visit func(name string, d fs.DirEntry) error) error {
	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil || name == ".":
			return err
		case d.IsDir() && !selected(name):
			return fs.SkipDir
		case d.IsDir() || !selected(name):
			return nil
		}
		return visit(name, d)
	})
	if err != nil {
		return fmt.Errorf("read the API server's source: %w", err)
	}
	return nil
}
