// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package file

import (
	"errors"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// These assertions stand in for internal/expect, which this module cannot import.

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantEqual[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s = %v, want %v", what, got, want)
	}
}

// wantLen stops the test if the length is wrong, so that the caller can index got.
func wantLen[T any](t *testing.T, what string, got []T, want int) {
	t.Helper()
	if len(got) != want {
		t.Fatalf("%s = %v, want %d elements", what, got, want)
	}
}

// wantSameMap prints only the start of each value, which may be a whole file.
func wantSameMap(t *testing.T, what string, got, want map[string]string) {
	t.Helper()
	if !maps.Equal(got, want) {
		t.Errorf("%s:\ngot  %.100q\nwant %.100q", what, got, want)
	}
}

func wantErrorIs(t *testing.T, what string, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Errorf("%s: got error %v, want %v", what, err, want)
	}
}

func wantErrorContains(t *testing.T, what string, err error, parts ...string) {
	t.Helper()
	for _, want := range parts {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got error %v, want one containing %q", what, err, want)
		}
	}
}

// wantUnchangedAtCleanup checks that the rest of the test creates, changes and removes no file in dir.
func wantUnchangedAtCleanup(t *testing.T, dir string) {
	before := filesIn(t, dir)
	t.Cleanup(func() { wantSameMap(t, "files in "+dir, filesIn(t, dir), before) })
}

// filesIn returns the content of each file in dir, by name.
func filesIn(t *testing.T, dir string) map[string]string {
	t.Helper()
	entries, err := os.ReadDir(dir)
	noError(t, err)

	files := map[string]string{}
	for _, entry := range entries {
		data, err := os.ReadFile(filepath.Join(dir, entry.Name()))
		noError(t, err)
		files[entry.Name()] = string(data)
	}
	return files
}
