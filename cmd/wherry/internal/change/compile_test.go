// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package change

import (
	"cmp"
	"fmt"
	"os"
	"strings"
	"testing"
	"testing/fstest"
)

// A project may use a newer Go than the one that built the command. Its valid code must pass the
// check, and each real error must still be reported, once.
func TestCompileProjectWithNewerGo(t *testing.T) {
	if testing.Short() {
		t.Skip("it downloads another version of Go")
	}
	t.Setenv("GOTOOLCHAIN", "go1.27.3")

	tests := []struct {
		name    string
		goLine  string // in go.mod; 1.27 by default
		code    string
		wantErr string // empty if the code is valid
	}{
		{name: "valid code", code: "var size = 1"},
		{name: "generic method, which is new in Go 1.27", code: "type T int; func (T) M[P any]() {}"},
		{name: "only an import has generic methods", goLine: "1.26", code: `import "math/rand/v2"; var _ rand.Rand`},
		{name: "type error", code: "var size = unknown", wantErr: "undefined: unknown"},
		{name: "error that only the compiler finds", code: "//go:embed a\nvar a string", wantErr: "go:embed"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			dir := t.TempDir()
			err := os.CopyFS(dir, fstest.MapFS{
				"go.mod": {Data: []byte("module example.com/a\ngo " + cmp.Or(test.goLine, "1.27"))},
				"a.go":   {Data: []byte("package a\n" + test.code + "\n")},
			})
			if err != nil {
				t.Fatal(err)
			}

			got := compile(t.Context(), dir)

			switch {
			case got.incomplete != nil:
				t.Errorf("the project was not checked: %v", got.incomplete)
			case test.wantErr == "":
				if len(got.errors) > 0 {
					t.Errorf("got the errors %q, want none", got.errors)
				}
			case len(got.errors) != 1 || !strings.Contains(fmt.Sprint(got.errors), test.wantErr):
				t.Errorf("got the errors %q, want one with %q", got.errors, test.wantErr)
			}
		})
	}
}
