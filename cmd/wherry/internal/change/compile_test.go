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

	"golang.org/x/tools/go/packages"
)

// Valid code passes the check, even if it uses the newest features of the language. Each real error
// is reported once.
func TestCompile(t *testing.T) {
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

// A project may use a newer Go than the one that built the command. If the project's own go command
// finds no error, then the complaints of the older type checker don't count.
func TestOnlyOlderGoFails(t *testing.T) {
	var (
		newerPackage = packages.Error{
			Kind: packages.TypeError,
			Msg:  "package requires newer Go version go1.28 (application built with go1.27)",
		}
		newerGoCommand = packages.Error{
			Kind: packages.UnknownError,
			Msg:  "This application uses version go1.27 of the source-processing packages but runs version go1.28 of 'go list'.",
		}
		newerImport   = packages.Error{Kind: packages.TypeError, Msg: `internal error in importing "iter" (unknown tag)`}
		typeError     = packages.Error{Kind: packages.TypeError, Msg: "undefined: unknown"}
		compilerError = packages.Error{Kind: packages.ListError, Msg: "./a.go:2:12: undefined: unknown"}
	)

	for _, test := range []struct {
		name string
		errs []packages.Error
		want bool
	}{
		{"a newer go line", []packages.Error{newerPackage, typeError}, true},
		{"a newer go command", []packages.Error{newerGoCommand, typeError}, true},
		{"an import with a newer feature", []packages.Error{newerImport}, true},
		{"a newer Go that finds an error too", []packages.Error{newerPackage, typeError, compilerError}, false},
		{"an error with the same Go", []packages.Error{typeError}, false},
	} {
		if got := onlyOlderGoFails([]*packages.Package{{Errors: test.errs}}); got != test.want {
			t.Errorf("%s: got %t, want %t", test.name, got, test.want)
		}
	}
}
