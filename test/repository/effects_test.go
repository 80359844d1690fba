// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package repository_test

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const (
	// effectsProgram prints the global state that imports have changed, such as flags and HTTP routes.
	effectsProgram = "test/repository/testdata/effects"
	// effectsList is the golden file with the side effects of each public package.
	effectsList = "test/repository/testdata/effects.txt"
)

// A cause is a package whose import has side effects on global state.
type cause struct {
	path    string   // the import path
	name    string   // the short name of its effects in effectsList
	effects []string // as effectsProgram prints them
}

// harmlessCauses is the number of entries at the start of causes that cannot disturb a program.
const harmlessCauses = 2

// causes lists all such packages that Wherry links.
var causes = []cause{
	{path: "expvar", name: "/debug/vars", effects: []string{"route GET /debug/vars"}}, // Prometheus imports it
	{path: module + "/manager/metrics", name: "default-REST-metrics", effects: []string{"default REST metrics"}},
	{path: module + "/client/config", name: "--kubeconfig", effects: []string{"flag --kubeconfig"}},
	{
		path:    module + "/controller/priorityqueue",
		name:    "workqueue.SetProvider",
		effects: []string{"workqueue.SetProvider"},
	},
	{path: "net/http/pprof", name: "/debug/pprof/", effects: []string{
		"route GET /debug/pprof/", "route GET /debug/pprof/cmdline", "route GET /debug/pprof/profile",
		"route GET /debug/pprof/symbol", "route GET /debug/pprof/trace",
	}},
}

// isLinkedBy reports whether importing p links the cause, directly or through a dependency.
func (c cause) isLinkedBy(p pkg) bool {
	return p.ImportPath == c.path || slices.Contains(p.Deps, c.path)
}

// publicPackages returns the packages of the root module that are neither internal, nor examples,
// nor commands.
func publicPackages(t *testing.T) []pkg {
	return slices.DeleteFunc(slices.Clone(packages(t)), func(p pkg) bool {
		return slices.Contains(strings.Split(p.rel(), "/"), "internal") || within(p.rel(), "examples") || p.Name == "main"
	})
}

// Importing a package must not gain a side effect unnoticed. This test derives the effects from
// each package's dependencies, and compares them with the golden file.
func TestEffectsOfEachPackage(t *testing.T) {
	var got strings.Builder
	for _, p := range publicPackages(t) {
		var names []string
		for _, c := range causes {
			if c.isLinkedBy(p) {
				names = append(names, c.name)
			}
		}
		if len(names) > 0 {
			got.WriteString("./" + p.rel() + ": " + strings.Join(names, " ") + "\n")
		}
	}

	if got.String() != readText(t, effectsList) {
		t.Errorf("the effects of imports have changed; if that is intended, "+
			"update docs/embedding.md, and write into %s:\n%s", effectsList, &got)
	}
}

// The list of causes must be complete. A program that imports all packages with only the allowed
// causes must show exactly their effects. The test allows none, the harmless ones, and all.
func TestImportsHaveNoOtherEffects(t *testing.T) {
	for _, allowedCount := range []int{0, harmlessCauses, len(causes)} {
		allowedCauses, otherCauses := causes[:allowedCount], causes[allowedCount:]
		var imports, want []string
		for _, p := range publicPackages(t) {
			if !slices.ContainsFunc(otherCauses, func(c cause) bool { return c.isLinkedBy(p) }) {
				imports = append(imports, p.ImportPath)
			}
		}
		for _, c := range allowedCauses {
			want = append(want, c.effects...)
		}
		slices.Sort(want)

		withPrometheus := allowedCount > 0 // Prometheus itself has an effect, through expvar
		got := effectsOf(t, imports, withPrometheus)

		if !slices.Equal(got, want) {
			t.Errorf("importing %v\nhas the effects %q,\nwant %q", imports, got, want)
		}
	}
}

// effectsOf runs effectsProgram with more imports, and returns its sorted lines.
func effectsOf(t *testing.T, imports []string, withPrometheus bool) []string {
	t.Helper()
	source := "package main\n"
	for _, path := range imports {
		source += fmt.Sprintf("import _ %q\n", path)
	}

	// A build overlay adds the file without changing the checkout. An empty path hides a file.
	dir := t.TempDir()
	importsFile, overlayFile := filepath.Join(dir, "imports.go"), filepath.Join(dir, "overlay.json")
	files := map[string]string{"imports.go": importsFile}
	if !withPrometheus {
		files["prometheus.go"] = ""
	}
	overlay, err := json.Marshal(struct{ Replace map[string]string }{files})
	if err != nil {
		t.Fatal(err)
	}
	for path, content := range map[string][]byte{importsFile: []byte(source), overlayFile: overlay} {
		err = os.WriteFile(path, content, 0o600)
		if err != nil {
			t.Fatal(err)
		}
	}

	cmd := exec.Command("go", "run", "-overlay", overlayFile, ".")
	cmd.Dir, cmd.Stderr = effectsProgram, os.Stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatal(err)
	}

	lines := strings.FieldsFunc(string(out), func(r rune) bool { return r == '\n' })
	slices.Sort(lines)
	return lines
}
