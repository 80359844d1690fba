// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package warnings keeps what a test that passes has to say. go test hides that, so a project's
// make test names a file for it, and prints the file after the tests.
package warnings

import (
	"errors"
	"os"
	"testing"
)

const variable = "WHERRY_WARNINGS"

// Add appends text to that file, if one is named. Tests of other packages may do so at the same time.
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
