// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package build

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/operatortest/internal/missing"
	"github.com/wherry-dev/wherry/test/operatortest/internal/project"
)

const exampleDir = "../../../../examples/operator"

// If a further call of AddToScheme cannot register a missing type, the error says why.
func TestTypesThatNoLineAdds(t *testing.T) {
	const registeredPackage = "github.com/wherry-dev/wherry/examples/operator/api/v1alpha1"
	builder := New(&project.Project{Dir: exampleDir}, t.TempDir(), Coverage{})
	errorByType := map[missing.Type]string{
		{Path: registeredPackage, Name: "Forgotten"}: "although AddToScheme is called",
		{Path: registeredPackage, Name: "Website"}:   "Scheme: mgr.GetScheme()",
		{Path: "net/url", Name: "URL"}:               "its package has no AddToScheme",
	}
	for typ, want := range errorByType {
		err := builder.noteType(t.Context(), typ)

		expect.Contains(t, "error for "+typ.Name, fmt.Sprint(err), want)
		expect.Equal(t, "packages added for "+typ.Name, len(builder.MissingGroups()), 0)
	}
}

// A file that was copied from an example compiles with the example's API package still imported.
// The error must not advise registering that package.
func TestForgottenImportOfAnExample(t *testing.T) {
	builder := New(&project.Project{Dir: exampleDir}, t.TempDir(), Coverage{})
	for _, api := range []string{"guides/v1alpha1", "hosted/api", "patterns/api"} {
		path := "github.com/wherry-dev/wherry/examples/" + api

		err := builder.AddTypes(t.Context(), []missing.Type{{Path: path, Name: "Site"}})

		expect.Contains(t, "error for "+api, fmt.Sprint(err), `replace the import "`+path+`" with your own API package`)
		expect.Equal(t, "packages added for "+api, len(builder.MissingGroups()), 0)
	}
}

// The function that registers a package is found without a network. The project requires a module
// that its build does not need, and that has therefore never been downloaded.
func TestSchemeFunctionWithoutANetwork(t *testing.T) {
	t.Setenv("GOPROXY", "off")
	const goMod = "module example.org/op\ngo 1.26\nrequire example.org/absent v1.0.0\n"
	for name, tc := range map[string]struct{ source, want string }{
		"variable":      {source: "var (SchemeBuilder, AddToScheme = 1, 2)", want: "AddToScheme"},
		"function":      {source: "func Install() {}", want: "Install"},
		"only a method": {source: "type B int; func (B) AddToScheme() {}; var SchemeBuilder B", want: "SchemeBuilder.AddToScheme"},
	} {
		dir := t.TempDir()
		expect.ErrorIs(t, "write go.mod", os.WriteFile(filepath.Join(dir, "go.mod"), []byte(goMod), 0o600), nil)
		expect.ErrorIs(t, "write api.go", os.WriteFile(filepath.Join(dir, "api.go"), []byte("package op; "+tc.source), 0o600), nil)
		builder := New(&project.Project{Dir: dir}, t.TempDir(), Coverage{})

		got, err := builder.schemeFunction(t.Context(), missing.Type{Path: "example.org/op", Name: "Site"})

		expect.ErrorIs(t, name, err, nil)
		expect.Equal(t, name, got, tc.want)
	}
}
