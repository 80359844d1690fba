// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package repository_test checks the rules of the repository: imports, licence headers, pages and the scaffold.
// It reads all modules, so it needs a checkout.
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
