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

// TestTemplatesAcceptUnexportedFields runs the templates that copy or compare the user's types.
func TestTemplatesAcceptUnexportedFields(t *testing.T) {
	dir := moduleWithUnexportedFields(t)

	for name, pkg := range map[string]string{
		"copyFields":       "./api/v2",
		"plain controller": "./internal/controller",
		"conversion test":  "./test/e2e",
	} {
		t.Run(name, func(t *testing.T) {
			output, err := tool.Run(t.Context(), dir, "go", "test", "-vet=off", pkg)
			if err != nil {
				t.Errorf("%v\n%s", err, output)
			}
		})
	}

	t.Run("conversion test with a lost field", func(t *testing.T) {
		t.Setenv("LOSE", "1")
		output, _ := tool.Command(t.Context(), dir, "go", "test", "-vet=off", "./test/e2e").CombinedOutput() // the text shows the result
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
	typesInV2 := bytes.ReplaceAll(archive.Files[0].Data, []byte("v1\n"), []byte("v2\n"))
	typesInV2 = bytes.ReplaceAll(typesInV2, []byte("onlyInv1"), []byte("onlyInv2"))
	entries := append(archive.Files, txtar.File{Name: "api/v2/box_types.go", Data: typesInV2})

	for version, templates := range map[string][]string{
		"v1": {"package", "hub", "controller_plain"},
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
		if isInsertion := strings.Contains(entry.Name, " @"); !isInsertion {
			files.Write(entry.Name, entry.Data)
		}
	}

	root := checkout(t).Checkout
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
