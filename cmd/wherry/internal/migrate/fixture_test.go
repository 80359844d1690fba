// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"bytes"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/mod/module"
	"golang.org/x/mod/zip"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/tool"
)

// The tests of this package run the real go command on stub modules of a few lines, with their own
// module proxy and cache. test/release migrates a real operator.

// untagged is the version at which Wherry's modules require each other outside of a release.
const untagged = "v0.0.0-00010101000000-000000000000"

// files maps relative paths to their content.
type files map[string]string

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// writeFiles adds or overwrites files in dir, and returns dir.
func writeFiles(t *testing.T, dir string, all files) string {
	t.Helper()
	for name, text := range all {
		name = filepath.Join(dir, name)
		must(t, os.MkdirAll(filepath.Dir(name), 0o755))
		must(t, os.WriteFile(name, []byte(text), 0o644))
	}
	return dir
}

func readGoMod(t *testing.T, dir string) string {
	t.Helper()
	return readFiles(t, dir)["go.mod"]
}

func readFiles(t *testing.T, dir string) files {
	t.Helper()
	all := files{}
	must(t, fs.WalkDir(os.DirFS(dir), ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		text, err := os.ReadFile(filepath.Join(dir, name))
		all[name] = string(text)
		return err
	}))
	return all
}

// wantUnchanged checks that dir has exactly the files that an earlier readFiles returned.
func wantUnchanged(t *testing.T, dir string, want files) {
	t.Helper()
	if got := readFiles(t, dir); !maps.Equal(got, want) {
		t.Errorf("the files are\n%q\nwant\n%q", got, want)
	}
}

func wantNotContains(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		wantCount(t, text, part, 0)
	}
}

func wantCount(t *testing.T, text, part string, want int) {
	t.Helper()
	if got := strings.Count(text, part); got != want {
		t.Errorf("found %q %d times, want %d, in:\n%s", part, got, want, text)
	}
}

func wantErrorContains(t *testing.T, err error, parts ...string) {
	t.Helper()
	if err == nil {
		t.Errorf("got no error, want one containing %q", parts)
		return
	}
	wantContains(t, err.Error(), parts...)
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

// pathAfter returns the path that follows prefix in output, and ends its sentence.
func pathAfter(output, prefix string) string {
	_, rest, _ := strings.Cut(output, prefix)
	path, _, _ := strings.Cut(rest, ".\n")
	return path
}

func wantContains(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%q is not in:\n%s", part, text)
		}
	}
}

// runGo runs the go command with space-separated args, and returns its output. It must succeed.
func runGo(t *testing.T, dir, args string) string {
	t.Helper()
	cmd := tool.Command(t.Context(), dir, "go", strings.Fields(args)...)
	cmd.Env = append(cmd.Env, "GOWORK=")
	out, err := tool.Output(cmd)
	must(t, err)
	return out
}

func wantCompiles(t *testing.T, dir string) {
	t.Helper()
	runGo(t, dir, "list -export") // compiles without linking
}

func wantTidy(t *testing.T, dir string) {
	t.Helper()
	runGo(t, dir, "mod tidy -diff")
}

// versionsDir returns the directory in which a proxy has the versions of a module.
func versionsDir(t *testing.T, proxy, path string) string {
	t.Helper()
	escaped, err := module.EscapePath(path)
	must(t, err)
	return filepath.Join(proxy, escaped, "@v")
}

// addToProxy publishes a module as "path@version". The proxy then lists only that version.
func addToProxy(t *testing.T, proxy, pathAtVersion string, content files) {
	t.Helper()
	addToProxyAt(t, proxy, splitModule(pathAtVersion), time.Time{}, content)
}

// addToProxyAt is like addToProxy, with a commit time.
func addToProxyAt(t *testing.T, proxy string, m module.Version, committed time.Time, content files) {
	t.Helper()
	must(t, module.Check(m.Path, m.Version))
	var archive bytes.Buffer
	must(t, zip.CreateFromDir(&archive, m, writeFiles(t, t.TempDir(), content)))

	writeFiles(t, versionsDir(t, proxy, m.Path), files{
		m.Version + ".mod":  content["go.mod"],
		m.Version + ".zip":  archive.String(),
		m.Version + ".info": fmt.Sprintf(`{"Version":%q,"Time":%q}`, m.Version, committed.Format(time.RFC3339)),
		"list":              m.Version,
	})
}

// setUpProxy points the go command at a new proxy with stubs of Kubernetes, controller-runtime and
// some libraries. It returns the proxy's directory.
func setUpProxy(t *testing.T) string {
	t.Helper()
	proxy := t.TempDir()
	add := func(pathAtVersion, requires, code string) {
		addToProxy(t, proxy, pathAtVersion, files{
			"go.mod": "module " + splitModule(pathAtVersion).Path + "\ngo 1.24.0\n" + requires,
			"x.go":   "package x\n" + code,
		})
	}

	// Each client-go declares its own constant, V36 or V37. Code that uses the constant compiles only
	// with that version.
	for _, minor := range []string{"36", "37"} {
		version := "v0." + minor + ".0"
		add("k8s.io/client-go@"+version, "", "const V"+minor+" = 1")
		add("k8s.io/component-helpers@"+version, "require k8s.io/client-go "+version,
			`import c "k8s.io/client-go"; const _ = c.V`+minor)
	}
	add("example.com/stale@v1.0.0", "require k8s.io/client-go v0.36.0",
		`import c "k8s.io/client-go"; const _ = c.V36`)

	// Only controller-runtime needs example.com/old, so a migration drops it.
	add(origin.ControllerRuntime+"@v0.24.1",
		"require k8s.io/client-go v0.36.0\nrequire example.com/old v1.0.0",
		`import (_ "k8s.io/client-go"; _ "example.com/old")`)
	add(origin.ControllerRuntime+"@v0.22.4", "", "")
	for _, library := range []string{
		"old@v1.0.0", "lib@v1.0.0", "lib@v1.1.0", "lib@v1.2.0", "mine@v1.0.0", "unused@v1.0.0",
	} {
		add("example.com/"+library, "", "")
	}

	t.Setenv("GOPROXY", "file://"+proxy)
	t.Setenv("GONOPROXY", "none")
	t.Setenv("GOMODCACHE", t.TempDir())
	t.Setenv("GOSUMDB", "off")
	t.Setenv("GOFLAGS", "-modcacherw -buildvcs=false")
	t.Setenv("GOWORK", "")
	t.Setenv("KUBEBUILDER_ASSETS", "")
	return proxy
}

// newCheckout writes a stub of Wherry. It needs a newer Go, client-go and example.com/lib than the
// module of newOperator has.
func newCheckout(t *testing.T, dir string) origin.Origin {
	t.Helper()
	const requires = "\ngo 1.26.0\nrequire k8s.io/client-go v0.37.0\nrequire example.com/lib v1.1.0\n"
	return origin.Origin{Checkout: writeFiles(t, dir, files{
		"go.mod":        "module " + origin.Root + requires,
		"x.go":          `package x; import (_ "k8s.io/client-go"; _ "example.com/lib")`,
		"test/go.mod":   "module " + origin.Test,
		releaseRecord:   "{}\n",
		"compat/go.mod": "module " + origin.ControllerRuntime + requires + "require " + origin.Root + " " + untagged,
		"compat/x.go":   `package x; import _ "` + origin.Root + `"`,
	})}
}

// newOperator writes a module that uses controller-runtime v0.24 and Kubernetes v0.36, and returns dir.
func newOperator(t *testing.T, dir string) string {
	t.Helper()
	writeFiles(t, dir, files{
		"go.mod": `module example.com/operator
go 1.24.0
require (
	example.com/lib v1.0.0 // why we need it
	k8s.io/component-helpers v0.36.0
	sigs.k8s.io/controller-runtime v0.24.1
)`,
		"main.go": `package main
import (_ "example.com/lib"; _ "k8s.io/component-helpers"; _ "sigs.k8s.io/controller-runtime")
func main() {}`,
	})
	runGo(t, dir, "mod tidy")
	return dir
}

// fileImporting returns a file of package main that imports path.
func fileImporting(path string) files {
	return files{filepath.Base(path) + "_import.go": fmt.Sprintf("package main; import _ %q", path)}
}

// importAndTidy makes the module in dir import and require a package.
func importAndTidy(t *testing.T, dir, path string) {
	t.Helper()
	writeFiles(t, dir, fileImporting(path))
	runGo(t, dir, "mod tidy")
}

// mustMigrate runs "wherry migrate", and returns its output.
func mustMigrate(t *testing.T, to origin.Origin, dir string) string {
	t.Helper()
	var output strings.Builder
	if err := Run(t.Context(), &output, to, dir); err != nil {
		t.Fatalf("%v\n%s", err, &output)
	}
	return output.String()
}

// mustUndo runs "wherry migrate --undo", checks that the module compiles, and returns the output.
func mustUndo(t *testing.T, dir string) string {
	t.Helper()
	var output strings.Builder
	must(t, Undo(t.Context(), &output, dir))
	wantCompiles(t, dir)
	return output.String()
}
