// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package scaffold

import (
	"bytes"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/tools/txtar"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/draft"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/project"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/tool"
)

// Some generated code copies or compares the user's API types, and must cope with unexported fields.
// This test generates that code for such types, and runs the tests of the resulting module.
func TestTemplatesAcceptUnexportedFields(t *testing.T) {
	dir := moduleWithUnexportedFields(t)

	for name, pkg := range map[string]string{
		"copyFields":      "./api/v2",
		"conversion test": "./test/e2e",
	} {
		t.Run(name, func(t *testing.T) {
			output, err := tool.Run(t.Context(), dir, "go", "test", "-vet=off", pkg)
			if err != nil {
				t.Errorf("go test %s: %v\n%s", pkg, err, output)
			}
		})
	}

	// The generated test must still notice when an exported field is lost.
	t.Run("conversion test with a lost field", func(t *testing.T) {
		t.Setenv("LOSE", "1") // makes the fake server in testdata drop spec.color
		goTest := tool.Command(t.Context(), dir, "go", "test", "-vet=off", "./test/e2e")

		output, _ := goTest.CombinedOutput() // expected to fail

		if want := "sent map[color:red], got map[]"; !strings.Contains(string(output), want) {
			t.Errorf("want %q in:\n%s", want, output)
		}
	})
}

// moduleWithUnexportedFields returns a directory with testdata/unexported.txtar, the templates
// under test, and the dependencies of examples/operator.
func moduleWithUnexportedFields(t *testing.T) string {
	t.Helper()
	archive, err := txtar.ParseFile("testdata/unexported.txtar")
	must(t, err)

	// The first file has the types of v1. Those of v2 differ in the name of an unexported field.
	typesInV2 := bytes.ReplaceAll(archive.Files[0].Data, []byte("v1\n"), []byte("v2\n"))
	typesInV2 = bytes.ReplaceAll(typesInV2, []byte("onlyInv1"), []byte("onlyInv2"))
	entries := append(archive.Files, txtar.File{Name: "api/v2/box_types.go", Data: typesInV2})

	// v1 is the conversion hub. v2 converts to and from it.
	for version, templates := range map[string][]string{
		"v1": {"package", "hub"},
		"v2": {"package", "spoke", "copyfields", "spoke_test"},
	} {
		rendered, err := project.Execute(project.Values{
			Module: origin.Root + "/examples/operator", Group: "a.io", Version: version, Hub: "v1",
			Kind: "Box", Lower: "box", ControllerPackageName: "controller",
		}, templates...)
		must(t, err)
		entries = append(entries, rendered...)
	}

	files := draft.New(t.TempDir())
	for _, entry := range entries {
		// A name with " @" is a snippet for an existing file, which this module does not need.
		if isInsertion := strings.Contains(entry.Name, " @"); !isInsertion {
			files.Write(entry.Name, entry.Data)
		}
	}

	// Reuse the example's go.mod, whose replace directives are relative to its directory.
	root := thisCheckout(t).Checkout
	absolutePaths := strings.NewReplacer(
		"../../test", strconv.Quote(filepath.Join(root, "test")),
		"../../compat", strconv.Quote(filepath.Join(root, "compat")),
		"../..", strconv.Quote(root),
	)
	for _, name := range []string{"go.mod", "go.sum"} {
		text, err := os.ReadFile(filepath.Join(root, "examples", "operator", name))
		must(t, err)
		files.Write(name, []byte(absolutePaths.Replace(string(text))))
	}

	must(t, files.Flush())
	return files.Dir
}
