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

// The tests run the real go command on modules of a few lines, with a proxy and a module cache of their own. test/release migrates
// a real operator.

// untagged is the version at which Wherry's modules require each other outside of a release.
const untagged = "v0.0.0-00010101000000-000000000000"

type files map[string]string

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func write(t *testing.T, dir string, all files) string {
	t.Helper()
	for name, text := range all {
		name = filepath.Join(dir, name)
		must(t, os.MkdirAll(filepath.Dir(name), 0o755))
		must(t, os.WriteFile(name, []byte(text), 0o644))
	}
	return dir
}

func read(t *testing.T, dir string) files {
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

func unchanged(t *testing.T, dir string, want files) {
	t.Helper()
	if got := read(t, dir); !maps.Equal(got, want) {
		t.Errorf("the files are\n%q\nwant\n%q", got, want)
	}
}

func contains(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%q is not in:\n%s", part, text)
		}
	}
}

func goIn(t *testing.T, dir, args string) string {
	t.Helper()
	cmd := tool.Command(t.Context(), dir, "go", strings.Fields(args)...)
	cmd.Env = append(cmd.Env, "GOWORK=")
	out, err := tool.Output(cmd)
	must(t, err)
	return out
}

// versionsDir returns the directory in which a proxy has the versions of a module.
func versionsDir(t *testing.T, proxy, path string) string {
	t.Helper()
	escaped, err := module.EscapePath(path)
	must(t, err)
	return filepath.Join(proxy, escaped, "@v")
}

// serve adds a version of a module to a proxy. It is the only one that the proxy lists.
func serve(t *testing.T, proxy string, m module.Version, committed time.Time, content files) {
	t.Helper()
	must(t, module.Check(m.Path, m.Version))
	var packed bytes.Buffer
	must(t, zip.CreateFromDir(&packed, m, write(t, t.TempDir(), content)))
	info := fmt.Sprintf(`{"Version":%q,"Time":%q}`, m.Version, committed.Format(time.RFC3339))
	write(t, versionsDir(t, proxy, m.Path), files{
		m.Version + ".mod": content["go.mod"], m.Version + ".zip": packed.String(), m.Version + ".info": info, "list": m.Version,
	})
}

// publish fills a proxy, and returns its folder. Each minor version of Kubernetes compiles only with itself.
func publish(t *testing.T) string {
	t.Helper()
	proxy := t.TempDir()
	add := func(at, requires, code string) {
		m := splitModule(at)
		serve(t, proxy, m, time.Time{}, files{"go.mod": "module " + m.Path + "\ngo 1.24.0\n" + requires, "x.go": "package x\n" + code})
	}
	for _, minor := range []string{"36", "37"} {
		v := "v0." + minor + ".0"
		add("k8s.io/client-go@"+v, "", "const V"+minor+" = 1")
		add("k8s.io/component-helpers@"+v, "require k8s.io/client-go "+v, `import c "k8s.io/client-go"; const _ = c.V`+minor)
	}
	add(origin.ControllerRuntime+"@v0.24.1", "require k8s.io/client-go v0.36.0\nrequire example.com/old v1.0.0", `import (_ "k8s.io/client-go"; _ "example.com/old")`)
	add(origin.ControllerRuntime+"@v0.22.4", "", "")
	add("example.com/stale@v1.0.0", "require k8s.io/client-go v0.36.0", `import c "k8s.io/client-go"; const _ = c.V36`)
	for _, at := range []string{"old@v1.0.0", "lib@v1.0.0", "lib@v1.1.0", "lib@v1.2.0", "mine@v1.0.0", "unused@v1.0.0"} {
		add("example.com/"+at, "", "")
	}
	for name, value := range map[string]string{
		"GOPROXY": "file://" + proxy, "GONOPROXY": "none", "GOMODCACHE": t.TempDir(), "GOSUMDB": "off", "GOFLAGS": "-modcacherw -buildvcs=false",
		"GOWORK": "", "KUBEBUILDER_ASSETS": "",
	} {
		t.Setenv(name, value)
	}
	return proxy
}

func checkout(t *testing.T, dir string) origin.Origin {
	t.Helper()
	const requires = "\ngo 1.26.0\nrequire k8s.io/client-go v0.37.0\nrequire example.com/lib v1.1.0\n"
	return origin.Origin{Checkout: write(t, dir, files{
		"go.mod":        "module " + origin.Root + requires,
		"x.go":          `package x; import (_ "k8s.io/client-go"; _ "example.com/lib")`,
		"test/go.mod":   "module " + origin.Test,
		releaseRecord:   "{}\n",
		"compat/go.mod": "module " + origin.ControllerRuntime + requires + "require " + origin.Root + " " + untagged,
		"compat/x.go":   `package x; import _ "` + origin.Root + `"`,
	})}
}

// operator writes one for controller-runtime v0.24.
func operator(t *testing.T, dir string) string {
	t.Helper()
	write(t, dir, files{
		"go.mod": `module example.com/operator
go 1.24.0
require (
	example.com/lib v1.0.0 // why we need it
	k8s.io/component-helpers v0.36.0
	sigs.k8s.io/controller-runtime v0.24.1
)`,
		"main.go": `package main; import (_ "example.com/lib"; _ "k8s.io/component-helpers"; _ "sigs.k8s.io/controller-runtime"); func main() {}`,
	})
	goIn(t, dir, "mod tidy")
	return dir
}

func run(t *testing.T, to origin.Origin, dir string) string {
	t.Helper()
	var said strings.Builder
	if err := Run(t.Context(), &said, to, dir); err != nil {
		t.Fatalf("%v\n%s", err, &said)
	}
	return said.String()
}

func undo(t *testing.T, dir string) string {
	t.Helper()
	var said strings.Builder
	must(t, Undo(t.Context(), &said, dir))
	goIn(t, dir, "list -export")
	return said.String()
}

// firstMigrate leaves what the first make migrate left before it ran go mod tidy.
func firstMigrate(t *testing.T, checkout, dir string) {
	t.Helper()
	has := read(t, dir)
	write(t, dir, files{"go.mod.orig": has["go.mod"], "go.sum.orig": has["go.sum"], "go.mod": has["go.mod"] +
		"\nreplace " + origin.ControllerRuntime + " => " + checkout + "/compat\n" +
		"\nreplace " + origin.Root + " => " + checkout + "\n" +
		"\nreplace " + origin.Test + " => " + checkout + "/test\n"})
}
