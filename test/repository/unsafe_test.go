// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package repository_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// Only the packed objects' weak pointer may bypass Go's type system. Its file explains why it is valid.
func TestOnlyOneFileIsUnsafe(t *testing.T) {
	var unsafeFiles []string
	err := filepath.WalkDir(".", func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && (strings.HasPrefix(d.Name(), ".") && path != "." || d.Name() == "testdata" || d.Name() == "bin"):
			return fs.SkipDir
		case filepath.Ext(path) != ".go":
			return nil
		}

		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err == nil && isUnsafe(file) {
			unsafeFiles = append(unsafeFiles, filepath.ToSlash(path))
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}

	if want := []string{"internal/cache/packed/weak.go"}; !slices.Equal(unsafeFiles, want) {
		t.Errorf("unsafe pointers are used in %v, want only %v", unsafeFiles, want)
	}
}

// isUnsafe reports whether a file imports package unsafe, or obtains an unsafe.Pointer from package
// reflect, which needs no such import.
func isUnsafe(file *ast.File) bool {
	for node := range ast.Preorder(file) {
		if spec, ok := node.(*ast.ImportSpec); ok && spec.Path.Value == `"unsafe"` {
			return true
		}
		if selector, ok := node.(*ast.SelectorExpr); ok && selector.Sel.Name == "UnsafePointer" {
			return true
		}
	}
	return false
}
