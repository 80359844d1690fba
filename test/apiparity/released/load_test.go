// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package released

import (
	"archive/zip"
	"bytes"
	"errors"
	"go/ast"
	"go/build"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const root = "../../.."

// module is a module that programs import.
type module struct{ dir, path string }

var modules = []module{
	{".", "github.com/wherry-dev/wherry"},
	{"test", "github.com/wherry-dev/wherry/test"},
	{"test/apiserver", "github.com/wherry-dev/wherry/test/apiserver"},
	{"compat", "sigs.k8s.io/controller-runtime"},
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// filesOf returns the files of a commit.
func filesOf(t *testing.T, commit string) fs.FS {
	cmd := exec.CommandContext(t.Context(), "git", "-C", root, "archive", "--format=zip", "-0", commit)
	cmd.Stderr = t.Output()
	data, err := cmd.Output()
	if err != nil {
		t.Fatalf("read commit %s: %v; this test needs git and the whole history (git fetch --unshallow)", commit, err)
	}
	files, err := zip.NewReader(bytes.NewReader(data), int64(len(data)))
	must(t, err)
	return files
}

// compiledPackages returns an importer for the packages of a module in the checkout, and for their dependencies.
func compiledPackages(t *testing.T, m module) types.Importer {
	cmd := exec.CommandContext(t.Context(), "go", "-C", path.Join(root, m.dir), "list", "-export", "-deps", "-f={{.ImportPath}} {{.Export}}", "./...")
	cmd.Stderr = t.Output()
	list, err := cmd.Output()
	must(t, err)
	files := map[string]string{}
	for line := range strings.Lines(string(list)) {
		pkg, file, _ := strings.Cut(strings.TrimSpace(line), " ")
		files[pkg] = file
	}
	return importer.ForCompiler(token.NewFileSet(), "gc", func(pkg string) (io.ReadCloser, error) {
		if files[pkg] == "" {
			return nil, errors.New("the package was removed")
		}
		return os.Open(files[pkg])
	})
}

// releasedPackages returns the packages of a module that export something in a release, by their folders.
func releasedPackages(t *testing.T, files fs.FS, m module, compiled types.Importer) map[string]*types.Package {
	from := &sourceImporter{files: files, others: compiled, positions: token.NewFileSet(), loaded: map[string]*types.Package{}}
	mod, err := fs.ReadFile(files, "go.mod")
	must(t, err)
	from.modulePath = regexp.MustCompile(`(?m)^module (\S+)`).FindSubmatch(mod)[1]

	found := map[string]*types.Package{}
	inModule, err := fs.Sub(files, m.dir)
	must(t, err)
	must(t, fs.WalkDir(inModule, ".", func(dir string, d fs.DirEntry, err error) error {
		if err != nil || !d.IsDir() {
			return err
		}
		_, err = fs.Stat(inModule, path.Join(dir, "go.mod"))
		if err == nil && dir != "." || slices.Contains([]string{"internal", "testdata", "examples"}, d.Name()) {
			return fs.SkipDir
		}
		pkg, err := from.Import(path.Join(m.path, dir))
		if err == nil && pkg.Name() != "main" && slices.ContainsFunc(pkg.Scope().Names(), token.IsExported) {
			found[path.Join(m.dir, dir)] = pkg
		}
		return err
	}))
	return found
}

// sourceImporter reads the declarations of a release. It takes the dependencies from the checkout: building the release with its
// own would compile another version of Kubernetes.
type sourceImporter struct {
	files     fs.FS
	others    types.Importer
	positions *token.FileSet
	loaded    map[string]*types.Package
	// modulePath is that of the release. It is read as today's, in case Wherry has moved since.
	modulePath []byte
}

func (s *sourceImporter) Import(pkg string) (*types.Package, error) {
	i := slices.IndexFunc(modules, func(m module) bool { return strings.HasPrefix(pkg+"/", m.path+"/") })
	if i < 0 {
		return s.others.Import(pkg)
	}
	if s.loaded[pkg] == nil {
		parsed, err := s.parse(path.Join(modules[i].dir, strings.TrimPrefix(pkg, modules[i].path)))
		if err != nil {
			return nil, err
		}
		// The checkout may lack a dependency of the release. An exported name that needs it gets an invalid type, which
		// counts as a change.
		config := types.Config{Importer: s, IgnoreFuncBodies: true, Error: func(error) {}}
		s.loaded[pkg], _ = config.Check(pkg, s.positions, parsed, nil)
	}
	return s.loaded[pkg], nil
}

// parse returns the files of a folder that go build would use on this machine.
func (s *sourceImporter) parse(dir string) ([]*ast.File, error) {
	names, err := fs.Glob(s.files, path.Join(dir, "*.go"))
	if err != nil {
		return nil, err
	}
	machine := build.Default
	machine.JoinPath = path.Join
	machine.OpenFile = func(name string) (io.ReadCloser, error) { return s.files.Open(name) }
	var parsed []*ast.File
	for _, name := range names {
		used, err := machine.MatchFile(dir, path.Base(name))
		if err != nil {
			return nil, err
		}
		if !used || strings.HasSuffix(name, "_test.go") {
			continue
		}
		text, err := fs.ReadFile(s.files, name)
		if err != nil {
			return nil, err
		}
		text = bytes.ReplaceAll(text, s.modulePath, []byte(modules[0].path))
		file, err := parser.ParseFile(s.positions, name, text, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		parsed = append(parsed, file)
	}
	return parsed, nil
}
