// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
)

func TestChangeOutsideTheModuleIsNoticed(t *testing.T) {
	dir := t.TempDir()
	err := os.CopyFS(dir, fstest.MapFS{
		"server":   {},
		"m/go.mod": {Data: []byte("module m\n")},
		"m/m_test.go": {Data: []byte(`package m
import ("os"; "testing")
func TestServer(t *testing.T) { if _, err := os.Stat("../server"); err != nil { t.Fatal(err) } }
`)},
	})
	if err != nil {
		t.Fatal(err)
	}
	for want := range 2 {
		var out strings.Builder
		r := newReport(&out, false)
		if err := (step{dir: "m", packages: everything}).run(t.Context(), dir, "", r); err != nil {
			t.Fatal(err)
		}
		if len(r.failures) != want {
			t.Errorf("%d failures, want %d:\n%s", len(r.failures), want, &out)
		}
		if err := os.RemoveAll(filepath.Join(dir, "server")); err != nil {
			t.Fatal(err)
		}
	}
}
