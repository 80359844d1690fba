// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package inspect

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// files maps the names of a project's files to their content.
type files map[string]string

func inspectFiles(t *testing.T, project files, fromCheckout bool) *Inspection {
	t.Helper()
	dir := t.TempDir()
	for name, text := range project {
		name = filepath.Join(dir, name)
		must(t, os.MkdirAll(filepath.Dir(name), 0o755))
		must(t, os.WriteFile(name, []byte(text), 0o644))
	}

	result, err := Project(dir, fromCheckout)
	must(t, err)
	return result
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// wantPrefix checks that got begins with want. If want is empty, got must be empty too.
func wantPrefix(t *testing.T, got, want string) {
	t.Helper()
	if want == "" && got != "" {
		t.Errorf("got %q, want nothing", got)
	} else if !strings.HasPrefix(got, want) {
		t.Errorf("got %q, want it to begin with %q", got, want)
	}
}

func wantContains(t *testing.T, text, part string) {
	t.Helper()
	if !strings.Contains(text, part) {
		t.Errorf("%q is not in:\n%s", part, text)
	}
}

func wantNotContains(t *testing.T, text, part string) {
	t.Helper()
	if strings.Contains(text, part) {
		t.Errorf("%q is in:\n%s", part, text)
	}
}
