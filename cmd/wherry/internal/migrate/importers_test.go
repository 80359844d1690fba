// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/tool"
)

// Replace directives do not apply to modules that import a migrated operator. Those compile the real
// controller-runtime against the upgraded client-go. A migration therefore raises the requirement on
// controller-runtime to origin.API, the version whose API Wherry implements.

// oldRuntime is a version of controller-runtime that does not compile with Wherry's client-go.
const oldRuntime = "v0.23.0"

// setUpProxyWithRuntimes publishes Wherry, and two versions of controller-runtime that compile only
// with their own minor version of client-go.
func setUpProxyWithRuntimes(t *testing.T) {
	t.Helper()
	proxy := setUpProxyWithWherry(t)
	for version, minor := range map[string]string{oldRuntime: "36", origin.API: "37"} {
		addToProxy(t, proxy, origin.ControllerRuntime+"@"+version, files{
			"go.mod": "module " + origin.ControllerRuntime + "\ngo 1.24.0\nrequire k8s.io/client-go v0." + minor + ".0\n",
			"x.go":   "// " + version + "\n" + `package x; import c "k8s.io/client-go"; const _ = c.V` + minor,
		})
	}
	addToProxy(t, proxy, "k8s.io/client-go@v0.37.1", files{
		"go.mod": "module k8s.io/client-go\ngo 1.24.0\n",
		"x.go":   "package x; const V37 = 1",
	})
}

// newOldOperator writes an operator for oldRuntime, at a path that needs quoting. Its package api
// imports controller-runtime, and its package plain only client-go.
func newOldOperator(t *testing.T) string {
	t.Helper()
	dir := writeFiles(t, filepath.Join(t.TempDir(), "my operator"), files{
		"go.mod":     "module example.com/operator\ngo 1.24.0\nrequire " + origin.ControllerRuntime + " " + oldRuntime,
		"main.go":    `package main; import _ "example.com/operator/api"; func main() {}`,
		"api/x.go":   `package x; import _ "` + origin.ControllerRuntime + `"`,
		"plain/x.go": `package x; import _ "k8s.io/client-go"`,
	})
	runGo(t, dir, "mod tidy")
	return dir
}

// newImporter writes a module in dir that imports the package pkg of an operator.
func newImporter(t *testing.T, dir, operatorDir, pkg string) string {
	t.Helper()
	const goMod = "module example.com/%s\ngo 1.24.0\nreplace example.com/operator => %q\n"
	writeFiles(t, dir, files{
		"go.mod": fmt.Sprintf(goMod, filepath.Base(dir), operatorDir),
		"x.go":   `package x; import _ "example.com/operator/` + pkg + `"`,
	})
	runGo(t, dir, "mod tidy")
	return dir
}

// migrateWithoutRaising migrates as release 0.9.0 did: go.mod still requires oldRuntime, and the
// record of changes does not mention that requirement.
func migrateWithoutRaising(t *testing.T, to origin.Origin, dir string) {
	t.Helper()
	mustMigrate(t, to, dir)
	runGo(t, dir, "mod edit -require "+origin.ControllerRuntime+"@"+oldRuntime)

	j := journal{&project{dir: dir}}
	r, err := j.read()
	must(t, err)
	delete(r.Changes, "require "+origin.ControllerRuntime)
	r.Fingerprint = j.fingerprint()
	must(t, r.write(j.path(recordFile)))
}

// However an operator came to Wherry, its importers compile, and an undo restores its files.
func TestImporterCompiles(t *testing.T) {
	setUpProxyWithRuntimes(t)
	clone := newClone(t, "clone")
	tests := map[string]func(t *testing.T, dir string){
		"to a clone": func(t *testing.T, dir string) { mustMigrate(t, clone, dir) },
		"twice to a release": func(t *testing.T, dir string) {
			mustMigrate(t, latestRelease, dir)
			output := mustMigrate(t, latestRelease, dir)
			wantContains(t, output, "instead of controller-runtime "+oldRuntime)
		},
		"migrate after 0.9.0": func(t *testing.T, dir string) {
			migrateWithoutRaising(t, clone, dir)
			mustMigrate(t, clone, dir)
		},
		"upgrade after 0.9.0": func(t *testing.T, dir string) {
			migrateWithoutRaising(t, earlyCommit, dir)
			mustUpgrade(t, latestRelease, dir, noVersion)
		},
	}
	for name, migrate := range tests {
		t.Run(name, func(t *testing.T) {
			operator := newOldOperator(t)
			importer := newImporter(t, t.TempDir(), operator, "api")
			before := readFiles(t, operator)

			migrate(t, operator)
			runGo(t, importer, "mod tidy")
			wantCompiles(t, importer)

			mustUndo(t, operator)
			wantUnchanged(t, operator, before)
		})
	}
}

// The requirement is neither lowered, nor raised to a version that go.mod excludes.
func TestRequirementsThatStay(t *testing.T) {
	setUpProxyWithRuntimes(t)
	for _, tc := range []struct{ edit, wantVersion string }{
		{edit: "-require " + origin.ControllerRuntime + "@v0.99.0", wantVersion: "v0.99.0"},
		{edit: "-exclude " + origin.ControllerRuntime + "@" + origin.API, wantVersion: oldRuntime},
	} {
		dir := newOldOperator(t)
		runGo(t, dir, "mod edit "+tc.edit)

		mustMigrate(t, latestRelease, dir)

		if got := runGo(t, dir, "list -m -f {{.Version}} "+origin.ControllerRuntime); got != tc.wantVersion {
			t.Errorf("with %s: got version %s, want %s", tc.edit, got, tc.wantVersion)
		}
	}
}

// An undo returns to oldRuntime, unless something that the user has added keeps client-go too new.
func TestUndoLeavesVersionsThatCompile(t *testing.T) {
	setUpProxyWithRuntimes(t)
	tests := map[string]struct{ imports, goGet, wantRuntime string }{
		"another library":  {imports: "example.com/mine", goGet: "example.com/mine", wantRuntime: oldRuntime},
		"newer client-go":  {imports: "k8s.io/client-go", goGet: "k8s.io/client-go@v0.37.1", wantRuntime: origin.API},
		"import of Wherry": {imports: origin.Root, goGet: ".", wantRuntime: origin.API},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			raised, notRaised := newOldOperator(t), newOldOperator(t)
			mustMigrate(t, latestRelease, raised)
			migrateWithoutRaising(t, latestRelease, notRaised)

			for _, dir := range []string{raised, notRaised} {
				writeFiles(t, dir, fileImporting(tc.imports))
				runGo(t, dir, "get "+tc.goGet)

				mustUndo(t, dir)

				wantBuiltFrom(t, dir, tc.wantRuntime, origin.ControllerRuntime)
			}
		})
	}
}

// The commands under "Go back" in compat/README.md lead to a controller-runtime that compiles.
func TestWayBackByHand(t *testing.T) {
	page, err := os.ReadFile("../../../../compat/README.md")
	must(t, err)
	match := regexp.MustCompile("(?s)## Go back\n[^#]*?```sh\n(.*?)```").FindSubmatch(page)
	if match == nil {
		t.Fatal(`compat/README.md has no shell block under "Go back"`)
	}
	documentedCommands := string(match[1])

	setUpProxyWithRuntimes(t)
	migratedByHand, migratedByCommand := newOldOperator(t), newOldOperator(t)
	runGo(t, migratedByHand, "mod edit -replace "+origin.ControllerRuntime+"="+origin.Root+"/compat@v0.25.200")
	runGo(t, migratedByHand, "mod tidy")
	migrateWithoutRaising(t, newClone(t, "clone"), migratedByCommand)

	// Undo cannot revert a manual migration, but says what to run.
	err = Undo(t.Context(), io.Discard, migratedByHand)
	wantErrorContains(t, err, "go get "+origin.ControllerRuntime+"@"+origin.API)

	for _, dir := range []string{migratedByHand, migratedByCommand} {
		_, err := tool.Run(t.Context(), dir, "sh", "-ec", documentedCommands)
		must(t, err)
		wantCompiles(t, dir)
		wantBuiltFrom(t, dir, origin.API, origin.ControllerRuntime)
	}
}

// Each command says what to run for the importers that are inside the operator's directory.
func TestNestedModules(t *testing.T) {
	setUpProxyWithRuntimes(t)
	dir, clone := newOldOperator(t), newClone(t, "clone")
	e2e := newImporter(t, filepath.Join(dir, "test", "e2e"), "../..", "api")
	example := newImporter(t, filepath.Join(dir, "_examples", "first"), dir, "api")
	sdk := newImporter(t, filepath.Join(dir, "sdk"), "../", "plain")
	// These two do not import the operator, and must not be listed.
	newOperator(t, filepath.Join(dir, "independent"))
	writeFiles(t, dir, files{"templates/go.mod": "{{ .Module }}"})

	for _, output := range []string{
		mustMigrate(t, clone, dir),
		mustUpgrade(t, clone, dir, noVersion),
		mustPin(t, clone, dir),
	} {
		wantContains(t, output,
			"`wherry migrate '"+e2e+"'`",
			"`wherry migrate '"+example+"'`",
			"`go -C '"+sdk+"' mod tidy`")
		wantCount(t, output, "\n- ", 3) // the items of the to-do list
	}

	// Following the advice leaves nothing to do.
	mustMigrate(t, clone, e2e)
	mustMigrate(t, clone, example)
	wantBuiltFrom(t, e2e, "clone", origin.ControllerRuntime)
	runGo(t, sdk, "mod tidy")
	wantCompiles(t, sdk)
	wantNotContains(t, mustMigrate(t, clone, dir), "To do")

	// An upgrade and an undo have to be repeated in a migrated importer.
	output := mustUpgrade(t, clone, dir, "v0.2.0")
	wantContains(t, output, "`cd '"+e2e+"' && wherry upgrade v0.2.0`")
	mustUpgrade(t, clone, e2e, "v0.2.0")

	output = mustUndo(t, dir)
	wantContains(t, output, "`wherry migrate --undo '"+e2e+"'`")
	mustUndo(t, e2e)
	wantBuiltFrom(t, e2e, oldRuntime, origin.ControllerRuntime)
}

// A nested importer is listed once, whether or not it is also in the workspace.
func TestNestedModulesBesideAWorkspace(t *testing.T) {
	setUpProxyWithRuntimes(t)
	dir := newOldOperator(t)
	inside := newImporter(t, filepath.Join(dir, "in"), "../", "api")
	outside := newImporter(t, filepath.Join(dir, "out"), "../", "api")
	runGo(t, dir, "work init . in")

	output := mustMigrate(t, latestRelease, dir)

	wantCount(t, output, "wherry migrate '"+inside+"'", 1)
	wantCount(t, output, "wherry migrate '"+outside+"'", 1)
}
