// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package repository_test checks the rules of the repository: imports, licence headers, pages and
// the scaffold. It reads all modules, so it needs a checkout.
package repository_test

import (
	"io/fs"
	"log"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestMain runs the tests in the root of the repository, where all their paths start.
func TestMain(m *testing.M) {
	if err := os.Chdir("../.."); err != nil {
		log.Fatal(err)
	}
	m.Run()
}

// readText returns the content of a file.
func readText(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// readFilesWithExt returns the content of each file in the repository that has this extension, by
// path. It includes test data, but skips hidden directories and build output.
func readFilesWithExt(t *testing.T, ext string) map[string]string {
	t.Helper()
	files := map[string]string{}
	err := filepath.WalkDir(".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		hidden := strings.HasPrefix(entry.Name(), ".") && path != "."
		if entry.IsDir() && (hidden || entry.Name() == "bin") {
			return fs.SkipDir
		}
		if filepath.Ext(path) == ext {
			files[path] = readText(t, path)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

// checkFoundAtLeast keeps a test from passing only because its search has stopped finding anything.
func checkFoundAtLeast(t *testing.T, what string, got, minimum int) {
	t.Helper()
	if got < minimum {
		t.Errorf("found only %d %s, want at least %d", got, what, minimum)
	}
}
