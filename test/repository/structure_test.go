// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package repository_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"go/ast"
	"go/parser"
	"go/token"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
)

// module is the module path, as in go.mod.
const module = "github.com/wherry-dev/wherry"

// layers are the top-level folders, lowest first. A package imports only packages in its own folder
// or in lower layers.
var layers = []string{"client", "cache", "cluster", "webhook", "manager", "controller"}

// isLeaf reports whether a package may be imported from every layer. A leaf imports only
// client/log.
func isLeaf(relPath string) bool {
	return relPath == "manager/metrics" || relPath == "manager/healthz" || within(relPath, "internal")
}

// testPackages are helpers for tests, and adapters. They may import everything, and only tests
// import them.
var testPackages = []string{
	"client/fake",
	"client/servertest",
	"cache/informertest",
	"controller/controllertest",
	"internal/expect",
	"manager/leaderelection/fake",
	"manager/leaderelection/resourcelock",
}

// bannedPackages are packages that would add about 10 MB to every program, because they link all
// API groups of Kubernetes.
var bannedPackages = []string{
	"k8s.io/client-go/kubernetes",
	"k8s.io/client-go/discovery",
	"k8s.io/client-go/restmapper",
	"k8s.io/client-go/dynamic/dynamicinformer",
	"k8s.io/client-go/applyconfigurations",
	"k8s.io/client-go/tools/events",
	"k8s.io/client-go/tools/leaderelection",
	"k8s.io/apiserver",
}

// allowedModules lists the modules that the root module may require directly, with the reason.
var allowedModules = map[string]string{
	"k8s.io/client-go":                     "rest, informers, workqueue interfaces",
	"k8s.io/apimachinery":                  "objects, schemes, errors",
	"k8s.io/api":                           "the API types themselves",
	"github.com/go-logr/zapr":              "logr over zap",
	"go.uber.org/zap":                      "the logger behind client/log/zap",
	"github.com/prometheus/client_golang":  "metrics",
	"golang.org/x/text":                    "in client-go's graph; decodes UTF-16 manifests, as in kubectl",
	"github.com/klauspost/compress":        "in client_golang's graph; cached objects take a quarter of the memory",
	"golang.org/x/sync":                    "errgroup, singleflight",
	"github.com/go-logr/logr":              "part of our API",
	"gomodules.xyz/jsonpatch/v2":           "part of our API (admission.Response)",
	"k8s.io/utils":                         "in client-go's graph",
	"sigs.k8s.io/json":                     "in client-go's graph; finds repeated keys in an apply",
	"sigs.k8s.io/yaml":                     "in client-go's graph",
	"sigs.k8s.io/structured-merge-diff/v6": "in client-go's graph (client/internal/unchanged)",
	"gopkg.in/evanphx/json-patch.v4":       "in client-go's graph",
	"google.golang.org/protobuf":           "in client-go's graph; the cache decodes lists with its protowire",
	"k8s.io/klog/v2":                       "in client-go's graph",
	"k8s.io/kube-openapi":                  "in client-go's graph (client/fake)",
	"github.com/google/uuid":               "in client-go's graph",
	"github.com/google/go-cmp":             "in client-go's graph",
	"golang.org/x/time":                    "in client-go's graph; required by workqueue's rate limiters",
	"go.uber.org/goleak":                   "tests only",
}

// listedPackage contains the fields used from go list's description of a package.
type listedPackage struct {
	ImportPath string
	Name       string
	Dir        string
	Imports    []string
	Deps       []string
	GoFiles    []string
}

// relPath returns the package's path relative to the module, "" for the root package.
func (p listedPackage) relPath() string {
	return strings.TrimPrefix(strings.TrimPrefix(p.ImportPath, module), "/")
}

// listPackages returns the packages of the root module.
var listPackages = sync.OnceValues(func() ([]listedPackage, error) {
	cmd := exec.Command("go", "list", "-json=ImportPath,Name,Dir,Imports,Deps,GoFiles", "./...")
	cmd.Env = append(os.Environ(), "GOWORK=off", "GOFLAGS=-mod=readonly")
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, err
	}

	var all []listedPackage
	decoder := json.NewDecoder(bytes.NewReader(out))
	for {
		var p listedPackage
		if err := decoder.Decode(&p); errors.Is(err, io.EOF) {
			return all, nil
		} else if err != nil {
			return nil, err
		}
		all = append(all, p)
	}
})

// rootPackages returns the packages of the root module, or stops the test.
func rootPackages(t *testing.T) []listedPackage {
	t.Helper()
	all, err := listPackages()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	if len(all) < 5 {
		t.Fatalf("go list found only %d packages", len(all))
	}
	return all
}

// within reports whether path is folder or below it.
func within(path, folder string) bool { return path == folder || strings.HasPrefix(path, folder+"/") }

func withinAny(path string, folders []string) bool {
	return slices.ContainsFunc(folders, func(f string) bool { return within(path, f) })
}

// layerOf returns the index of a package's layer. It is -1 for the root package and examples, which
// may import every layer.
func layerOf(relPath string) int {
	return slices.IndexFunc(layers, func(f string) bool { return within(relPath, f) })
}

// importError returns why a package of this module must not import another one, or "" if it may.
func importError(from, to string) string {
	switch {
	case withinAny(to, testPackages) && !withinAny(from, testPackages):
		return "is only for tests"
	case withinAny(from, testPackages):
		return ""
	case isLeaf(from):
		if to != "client/log" {
			return "is not client/log, the only allowed import"
		}
		return ""
	case isLeaf(to) || layerOf(from) == -1:
		return ""
	case layerOf(to) == -1:
		return "is above all layers"
	case layerOf(to) > layerOf(from):
		return "is in a higher layer"
	}
	return ""
}

// Imports within the root module must follow the order of the layers.
func TestImports(t *testing.T) {
	for _, p := range rootPackages(t) {
		for _, imported := range p.Imports {
			if !within(imported, module) {
				continue
			}
			to := strings.TrimPrefix(strings.TrimPrefix(imported, module), "/")
			if reason := importError(p.relPath(), to); reason != "" {
				t.Errorf("%s imports %s, which %s", p.relPath(), to, reason)
			}
		}
	}
}

// These examples show the rules that TestImports enforces.
func TestImportError(t *testing.T) {
	const rootPackage = ""
	for _, test := range []struct {
		from, to    string
		wantAllowed bool
	}{
		// A layer may import itself and lower layers.
		{from: "cache", to: "client", wantAllowed: true},
		{from: "client", to: "cache", wantAllowed: false},
		{from: "manager", to: "controller", wantAllowed: false},
		{from: "controller", to: "manager", wantAllowed: true},
		{from: "manager", to: "manager/signals", wantAllowed: true},
		// manager/metrics is a leaf.
		{from: "client", to: "manager/metrics", wantAllowed: true},
		{from: "manager/metrics", to: "client/log", wantAllowed: true},
		{from: "manager/metrics", to: "client", wantAllowed: false},
		// Only test helpers may import test helpers.
		{from: "controller/source", to: "cache/informertest", wantAllowed: false},
		{from: "cache/informertest", to: "controller/controllertest", wantAllowed: true},
		// The root package and the examples are above all layers.
		{from: rootPackage, to: "controller", wantAllowed: true},
		{from: "examples/replicaset", to: rootPackage, wantAllowed: true},
		{from: "cache", to: rootPackage, wantAllowed: false},
	} {
		reason := importError(test.from, test.to)
		if allowed := reason == ""; allowed != test.wantAllowed {
			t.Errorf("%q imports %q: got %q, want allowed=%v", test.from, test.to, reason, test.wantAllowed)
		}
	}
}

// Only test helpers may depend on bannedPackages, even indirectly.
func TestBannedPackages(t *testing.T) {
	for _, p := range rootPackages(t) {
		if withinAny(p.relPath(), testPackages) {
			continue
		}
		for _, dependency := range p.Deps {
			if withinAny(dependency, bannedPackages) {
				t.Errorf("%s links %s, which links all API groups of Kubernetes", p.ImportPath, dependency)
			}
		}
	}
}

// Users inherit every dependency of the root module, so each needs a reason in allowedModules.
func TestDirectRequirements(t *testing.T) {
	goMod := readText(t, "go.mod")
	seen := 0
	for line := range strings.Lines(goMod) {
		fields := strings.Fields(strings.TrimPrefix(strings.TrimSpace(line), "require "))
		isRequirement := len(fields) >= 2 && strings.HasPrefix(fields[1], "v") // PATH VERSION
		if !isRequirement || strings.Contains(line, "// indirect") {
			continue
		}
		seen++
		if _, ok := allowedModules[fields[0]]; !ok {
			t.Errorf("go.mod requires %s: add it to allowedModules with a reason, or remove it", fields[0])
		}
	}

	if seen == 0 {
		t.Fatal("found no direct requirement in go.mod")
	}
	if strings.Contains(goMod, "\nreplace ") {
		t.Error("the root go.mod has a replace directive, which has no effect in programs that import this module")
	}
}

// Each library package must have a doc.go.
func TestPackagesHaveDocs(t *testing.T) {
	for _, p := range rootPackages(t) {
		if p.Name != "main" && len(p.GoFiles) > 0 && !slices.Contains(p.GoFiles, "doc.go") {
			t.Errorf("package %s has no doc.go", p.ImportPath)
		}
	}
}

const licenseHeader = "// SPDX-FileCopyrightText: The Wherry Authors\n// SPDX-License-Identifier: Apache-2.0\n"

// maxFunctionLines is the most lines of code that a function may have.
const maxFunctionLines = 70

// TestSourceFiles checks the licence header and the length of functions in all modules. Tests may
// have longer functions.
func TestSourceFiles(t *testing.T) {
	for path, source := range readFilesWithExt(t, ".go") {
		isTestData := slices.Contains(strings.Split(filepath.ToSlash(path), "/"), "testdata")
		if isTestData || strings.HasPrefix(filepath.Base(path), "zz_generated") {
			continue
		}

		if !strings.HasPrefix(source, licenseHeader) {
			t.Errorf("%s does not start with the two SPDX lines", path)
		}
		if !strings.HasSuffix(path, "_test.go") {
			checkFunctionLengths(t, path, source)
		}
	}
}

// checkFunctionLengths reports each function of a Go file that exceeds maxFunctionLines.
func checkFunctionLengths(t *testing.T, path, source string) {
	fset := token.NewFileSet()
	file, err := parser.ParseFile(fset, path, source, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}

	for _, decl := range file.Decls {
		f, ok := decl.(*ast.FuncDecl)
		if !ok || f.Body == nil {
			continue
		}
		start, end := fset.Position(f.Pos()).Offset, fset.Position(f.End()).Offset
		if n := linesOfCode(source[start:end]); n > maxFunctionLines {
			t.Errorf("%s: %s has %d lines of code, the limit is %d", path, f.Name.Name, n, maxFunctionLines)
		}
	}
}

// linesOfCode counts the lines that are neither blank nor only a // comment.
func linesOfCode(source string) (n int) {
	for line := range strings.Lines(source) {
		line = strings.TrimSpace(line)
		if line != "" && !strings.HasPrefix(line, "//") {
			n++
		}
	}
	return n
}
