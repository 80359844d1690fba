// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package warnings collects warnings from passing tests, whose output go test hides. A project's
// "make test" sets WHERRY_WARNINGS to a file name, and prints the file after the tests.
package warnings

import (
	"errors"
	"os"
	"strings"
	"testing"
)

const variable = "WHERRY_WARNINGS"

// Add appends text to the file that WHERRY_WARNINGS names, and does nothing if the variable is
// unset. Tests of other packages may append at the same time.
func Add(t testing.TB, text string) {
	t.Helper()
	name := os.Getenv(variable)
	if name == "" {
		return
	}

	file, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err == nil {
		_, err = file.WriteString(text)
		err = errors.Join(err, file.Close())
	}
	if err != nil {
		t.Logf("%s: %v", variable, err)
	}
}

// AddOnce is like Add, but does nothing if the tests of another package have already added text.
func AddOnce(t testing.TB, text string) {
	t.Helper()
	existing, _ := os.ReadFile(os.Getenv(variable)) // the file may not exist yet
	if !strings.Contains(string(existing), text) {
		Add(t, text)
	}
}
