// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/tool"
)

const oldRuntime = "v0.23.0"

// publishRuntimes fills a proxy with Wherry, and with two versions of controller-runtime that
// compile only with their own client-go.
func publishRuntimes(t *testing.T) {
	t.Helper()
	proxy := publishWherry(t)
	for version, minor := range map[string]string{oldRuntime: "36", origin.API: "37"} {
		serve(t, proxy, splitModule(origin.ControllerRuntime+"@"+version), time.Time{}, files{
			"go.mod": "module " + origin.ControllerRuntime + "\ngo 1.24.0\nrequire k8s.io/client-go v0." + minor + ".0\n",
			"x.go":   "// " + version + "\n" + `package x; import c "k8s.io/client-go"; const _ = c.V` + minor,
		})
	}
	serve(t, proxy, splitModule("k8s.io/client-go@v0.37.1"), time.Time{}, files{
		"go.mod": "module k8s.io/client-go\ngo 1.24.0\n", "x.go": "package x; const V37 = 1",
	})
}

// oldOperator writes one for oldRuntime. Its package api imports controller-runtime, and its
// package plain only client-go.
func oldOperator(t *testing.T) string {
	t.Helper()
	dir := write(t, filepath.Join(t.TempDir(), "my operator"), files{
		"go.mod":     "module example.com/operator\ngo 1.24.0\nrequire " + origin.ControllerRuntime + " " + oldRuntime,
		"main.go":    `package main; import _ "example.com/operator/api"; func main() {}`,
		"api/x.go":   `package x; import _ "` + origin.ControllerRuntime + `"`,
		"plain/x.go": `package x; import _ "k8s.io/client-go"`,
	})
	goIn(t, dir, "mod tidy")
	return dir
}

// importer writes a module that imports a package of the operator in the directory from.
func importer(t *testing.T, dir, from, pkg string) string {
	t.Helper()
	write(t, dir, files{
		"go.mod": fmt.Sprintf("module example.com/%s\ngo 1.24.0\nreplace example.com/operator => %q\n", filepath.Base(dir), from),
		"x.go":   `package x; import _ "example.com/operator/` + pkg + `"`,
	})
	goIn(t, dir, "mod tidy")
	return dir
}

// migrateWithoutRaising leaves the files of 0.9.0, which kept the version of controller-runtime.
func migrateWithoutRaising(t *testing.T, to origin.Origin, dir string) {
	t.Helper()
	run(t, to, dir)
	goIn(t, dir, "mod edit -require "+origin.ControllerRuntime+"@"+oldRuntime)

	j := journal{&project{dir: dir}}
	r, err := j.read(t.Context())
	must(t, err)
	delete(r.Changes, "require "+origin.ControllerRuntime)
	r.Fingerprint = j.fingerprint()
	must(t, r.write(j.path(recordFile)))
}

func TestImporterCompiles(t *testing.T) {
	publishRuntimes(t)
	clone := workingTree(t, "clone", "")
	for name, move := range map[string]func(t *testing.T, dir string){
		"to a clone": func(t *testing.T, dir string) { run(t, clone, dir) },
		"twice to a release": func(t *testing.T, dir string) {
			run(t, latestRelease, dir)
			contains(t, run(t, latestRelease, dir), "instead of controller-runtime "+oldRuntime)
		},
		"with a lost record": func(t *testing.T, dir string) {
			run(t, clone, dir)
			must(t, os.Remove(filepath.Join(dir, recordFile)))
		},
		"migrate after 0.9.0": func(t *testing.T, dir string) {
			migrateWithoutRaising(t, clone, dir)
			run(t, clone, dir)
		},
		"upgrade after 0.9.0": func(t *testing.T, dir string) {
			migrateWithoutRaising(t, earlyCommit, dir)
			mustUpgrade(t, latestRelease, dir, "")
		},
	} {
		t.Run(name, func(t *testing.T) {
			dir := oldOperator(t)
			other, before := importer(t, t.TempDir(), dir, "api"), read(t, dir)

			move(t, dir)
			goIn(t, other, "mod tidy")
			goIn(t, other, "list -export")

			undo(t, dir)
			unchanged(t, dir, before)
		})
	}
}

func TestRequirementsThatStay(t *testing.T) {
	publishRuntimes(t)
	for edit, want := range map[string]string{
		"-require " + origin.ControllerRuntime + "@v0.99.0":       "v0.99.0",
		"-exclude " + origin.ControllerRuntime + "@" + origin.API: oldRuntime,
	} {
		dir := oldOperator(t)
		goIn(t, dir, "mod edit "+edit)
		run(t, latestRelease, dir)
		if got := goIn(t, dir, "list -m -f {{.Version}} "+origin.ControllerRuntime); got != want {
			t.Errorf("%s: got %s, want %s", edit, got, want)
		}
	}
}

func TestUndoLeavesVersionsThatCompile(t *testing.T) {
	publishRuntimes(t)
	for _, c := range []struct{ name, imports, get, want string }{
		{"another library", "example.com/mine", "example.com/mine", oldRuntime},
		{"newer client-go", "k8s.io/client-go", "k8s.io/client-go@v0.37.1", origin.API},
		{"import of Wherry", origin.Root, ".", origin.API},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir, earlier := oldOperator(t), oldOperator(t)
			run(t, latestRelease, dir)
			migrateWithoutRaising(t, latestRelease, earlier)

			for _, dir := range []string{dir, earlier} {
				goIn(t, write(t, dir, files{"own.go": `package main; import _ "` + c.imports + `"`}), "get "+c.get)
				undo(t, dir)
				wantCode(t, dir, c.want, origin.ControllerRuntime)
			}
		})
	}
}

func TestWayBackByHand(t *testing.T) {
	page, err := os.ReadFile("../../../../compat/README.md")
	must(t, err)
	block := regexp.MustCompile("(?s)## Go back\n[^#]*?```sh\n(.*?)```").FindSubmatch(page)
	if block == nil {
		t.Fatal("the page has no commands for the way back")
	}

	publishRuntimes(t)
	byHand, byCommand := oldOperator(t), oldOperator(t)
	goIn(t, byHand, "mod edit -replace "+origin.ControllerRuntime+"="+origin.Root+"/compat@v0.25.200")
	goIn(t, byHand, "mod tidy")
	contains(t, fmt.Sprint(Undo(t.Context(), io.Discard, byHand)), "go get "+origin.ControllerRuntime+"@"+origin.API)
	migrateWithoutRaising(t, workingTree(t, "clone", ""), byCommand)

	for _, dir := range []string{byHand, byCommand} {
		_, err := tool.Run(t.Context(), dir, "sh", "-ec", string(block[1]))
		must(t, err)
		goIn(t, dir, "list -export")
		wantCode(t, dir, origin.API, origin.ControllerRuntime)
	}
}

func TestNestedModules(t *testing.T) {
	publishRuntimes(t)
	dir, to := oldOperator(t), workingTree(t, "clone", "")
	e2e := importer(t, filepath.Join(dir, "test", "e2e"), "../..", "api")
	example := importer(t, filepath.Join(dir, "_examples", "first"), dir, "api")
	sdk := importer(t, filepath.Join(dir, "sdk"), "../", "plain")
	operator(t, filepath.Join(dir, "independent"))
	write(t, dir, files{"templates/go.mod": "{{ .Module }}"})

	// Each command that moves the operator names the three that import it.
	for _, said := range []string{run(t, to, dir), mustUpgrade(t, to, dir, ""), mustPin(t, to, dir)} {
		contains(t, said, "`wherry migrate '"+e2e+"'`", "`wherry migrate '"+example+"'`", "`go -C '"+sdk+"' mod tidy`")
		if got := strings.Count(said, "\n- "); got != 3 {
			t.Errorf("got %d things to do, want 3:\n%s", got, said)
		}
	}

	// Those commands are enough.
	run(t, to, e2e)
	run(t, to, example)
	wantCode(t, e2e, "clone", origin.ControllerRuntime)
	goIn(t, sdk, "mod tidy")
	goIn(t, sdk, "list -export")
	if said := run(t, to, dir); strings.Contains(said, "To do") {
		t.Errorf("want nothing to do:\n%s", said)
	}

	contains(t, mustUpgrade(t, to, dir, "v0.2.0"), "`cd '"+e2e+"' && wherry upgrade v0.2.0`")
	mustUpgrade(t, to, e2e, "v0.2.0")
	contains(t, undo(t, dir), "`wherry migrate --undo '"+e2e+"'`")
	undo(t, e2e)
	wantCode(t, e2e, oldRuntime, origin.ControllerRuntime)
}

func TestNestedModulesBesideAWorkspace(t *testing.T) {
	publishRuntimes(t)
	dir := oldOperator(t)
	inside, outside := importer(t, filepath.Join(dir, "in"), "../", "api"), importer(t, filepath.Join(dir, "out"), "../", "api")
	goIn(t, dir, "work init . in")

	said := run(t, latestRelease, dir)
	for _, nested := range []string{inside, outside} {
		if got := strings.Count(said, "wherry migrate '"+nested+"'"); got != 1 {
			t.Errorf("%s is named %d times, want once:\n%s", nested, got, said)
		}
	}
}
