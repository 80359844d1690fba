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

// This file loads the two sides of the API comparison. The current packages come from the compiler's
// export data. Released packages are type-checked from their source in the git history.

// root is the root directory of the repository.
const root = "../../.."

// module is a module that programs import.
type module struct{ dir, path string }

var modules = []module{
	{dir: ".", path: "github.com/wherry-dev/wherry"},
	{dir: "test", path: "github.com/wherry-dev/wherry/test"},
	{dir: "test/apiserver", path: "github.com/wherry-dev/wherry/test/apiserver"},
	{dir: "compat", path: "sigs.k8s.io/controller-runtime"},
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

// compiledPackages returns an importer for the current packages of m and their dependencies.
func compiledPackages(t *testing.T, m module) types.Importer {
	cmd := exec.CommandContext(t.Context(), "go", "-C", path.Join(root, m.dir),
		"list", "-export", "-deps", "-f={{.ImportPath}} {{.Export}}", "./...")
	cmd.Stderr = t.Output()
	list, err := cmd.Output()
	must(t, err)

	exportFiles := map[string]string{}
	for line := range strings.Lines(string(list)) {
		importPath, file, _ := strings.Cut(strings.TrimSpace(line), " ")
		exportFiles[importPath] = file
	}

	return importer.ForCompiler(token.NewFileSet(), "gc", func(importPath string) (io.ReadCloser, error) {
		if exportFiles[importPath] == "" {
			return nil, errors.New("the package was removed")
		}
		return os.Open(exportFiles[importPath])
	})
}

// releasedPackages returns the public packages that m has in a release, keyed by directory.
func releasedPackages(t *testing.T, release fs.FS, m module, dependencies types.Importer) map[string]*types.Package {
	goMod, err := fs.ReadFile(release, "go.mod")
	must(t, err)
	source := &sourceImporter{
		files:        release,
		dependencies: dependencies,
		positions:    token.NewFileSet(),
		loaded:       map[string]*types.Package{},
		modulePath:   regexp.MustCompile(`(?m)^module (\S+)`).FindSubmatch(goMod)[1],
	}
	moduleFiles, err := fs.Sub(release, m.dir)
	must(t, err)

	packages := map[string]*types.Package{}
	must(t, fs.WalkDir(moduleFiles, ".", func(dir string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.IsDir() {
			return err
		}
		_, statErr := fs.Stat(moduleFiles, path.Join(dir, "go.mod"))
		isNestedModule := statErr == nil && dir != "."
		isPrivate := slices.Contains([]string{"internal", "testdata", "examples"}, entry.Name())
		if isNestedModule || isPrivate {
			return fs.SkipDir
		}

		pkg, err := source.Import(path.Join(m.path, dir))
		if err != nil {
			return err
		}
		if pkg.Name() != "main" && slices.ContainsFunc(pkg.Scope().Names(), token.IsExported) {
			packages[path.Join(m.dir, dir)] = pkg
		}
		return nil
	}))
	return packages
}

// A sourceImporter type-checks the declarations of a release. It uses today's dependencies, because
// the release's own would mean compiling another version of Kubernetes.
type sourceImporter struct {
	files        fs.FS
	dependencies types.Importer
	positions    *token.FileSet
	loaded       map[string]*types.Package // by import path
	// modulePath is the release's module path. It is replaced with today's, in case they differ.
	modulePath []byte
}

// Import implements types.Importer.
func (s *sourceImporter) Import(importPath string) (*types.Package, error) {
	i := slices.IndexFunc(modules, func(m module) bool { return strings.HasPrefix(importPath+"/", m.path+"/") })
	if i < 0 {
		return s.dependencies.Import(importPath)
	}
	if pkg := s.loaded[importPath]; pkg != nil {
		return pkg, nil
	}

	dir := path.Join(modules[i].dir, strings.TrimPrefix(importPath, modules[i].path))
	parsed, err := s.parse(dir)
	if err != nil {
		return nil, err
	}

	// Ignore type errors, because a dependency of the release may be gone. An exported name that
	// needs it gets an invalid type, which counts as a change.
	config := types.Config{Importer: s, IgnoreFuncBodies: true, Error: func(error) {}}
	s.loaded[importPath], _ = config.Check(importPath, s.positions, parsed, nil)
	return s.loaded[importPath], nil
}

// parse returns the files of a folder that go build would use on this machine.
func (s *sourceImporter) parse(dir string) ([]*ast.File, error) {
	names, err := fs.Glob(s.files, path.Join(dir, "*.go"))
	if err != nil {
		return nil, err
	}

	buildContext := build.Default
	buildContext.JoinPath = path.Join
	buildContext.OpenFile = func(name string) (io.ReadCloser, error) { return s.files.Open(name) }

	var parsed []*ast.File
	for _, name := range names {
		used, err := buildContext.MatchFile(dir, path.Base(name))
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
