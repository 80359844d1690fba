// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package repository_test checks the rules of the repository: imports, licence headers, pages and
// the scaffold. It reads all modules, so it needs a checkout.
package repository_test

import (
	"log"
	"os"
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

// checkFoundAtLeast keeps a test from passing only because its search has stopped finding anything.
func checkFoundAtLeast(t *testing.T, what string, got, minimum int) {
	t.Helper()
	if got < minimum {
		t.Errorf("found only %d %s, want at least %d", got, what, minimum)
	}
}
