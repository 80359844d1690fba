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
	effectsProgram = "test/repository/testdata/effects"
	effectsList    = "test/repository/testdata/effects.txt"
)

// A cause is a package that changes the process when it is imported.
type cause struct {
	path    string
	name    string   // in effectsList
	effects []string // as effectsProgram prints them
}

// causes has the harmless ones first.
var causes = []cause{
	{"expvar", "/debug/vars", []string{"route GET /debug/vars"}}, // Prometheus imports it
	{module + "/manager/metrics", "default-REST-metrics", []string{"default REST metrics"}},
	{module + "/client/config", "--kubeconfig", []string{"flag --kubeconfig"}},
	{module + "/controller/priorityqueue", "workqueue.SetProvider", []string{"workqueue.SetProvider"}},
	{"net/http/pprof", "/debug/pprof/", []string{
		"route GET /debug/pprof/", "route GET /debug/pprof/cmdline", "route GET /debug/pprof/profile",
		"route GET /debug/pprof/symbol", "route GET /debug/pprof/trace",
	}},
}

func (c cause) isLinkedBy(p pkg) bool {
	return p.ImportPath == c.path || slices.Contains(p.Deps, c.path)
}

func publicPackages(t *testing.T) []pkg {
	return slices.DeleteFunc(slices.Clone(packages(t)), func(p pkg) bool {
		return slices.Contains(strings.Split(p.rel(), "/"), "internal") || within(p.rel(), "examples")
	})
}

// TestEffectsOfEachPackage checks the list of what importing each public package does to the process. A package that is not in the
// list does nothing. TestImportsHaveNoOtherEffects shows that the causes are complete.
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
	want, err := os.ReadFile(effectsList)
	if err != nil {
		t.Fatal(err)
	}
	if got.String() != string(want) {
		t.Errorf("the effects of imports have changed; if that is intended, update docs/embedding.md, and write into %s:\n%s", effectsList, &got)
	}
}

// TestImportsHaveNoOtherEffects links three programs: with the packages that have no cause, only harmless ones, and any.
func TestImportsHaveNoOtherEffects(t *testing.T) {
	for _, n := range []int{0, 2, len(causes)} {
		var imports, want []string
		for _, p := range publicPackages(t) {
			if !slices.ContainsFunc(causes[n:], func(c cause) bool { return c.isLinkedBy(p) }) {
				imports = append(imports, p.ImportPath)
			}
		}
		for _, c := range causes[:n] {
			want = append(want, c.effects...)
		}
		slices.Sort(want)
		if got := effectsOf(t, imports, n > 0); !slices.Equal(got, want) {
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
	dir := t.TempDir()
	added, overlay := filepath.Join(dir, "imports.go"), filepath.Join(dir, "overlay.json")
	files := map[string]string{"imports.go": added}
	if !withPrometheus {
		files["prometheus.go"] = ""
	}
	replaced, err := json.Marshal(struct{ Replace map[string]string }{files})
	if err != nil {
		t.Fatal(err)
	}
	for path, content := range map[string][]byte{added: []byte(source), overlay: replaced} {
		err = os.WriteFile(path, content, 0o600)
		if err != nil {
			t.Fatal(err)
		}
	}
	cmd := exec.Command("go", "run", "-overlay", overlay, ".")
	cmd.Dir, cmd.Stderr = effectsProgram, os.Stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatal(err)
	}
	lines := strings.FieldsFunc(string(out), func(r rune) bool { return r == '\n' })
	slices.Sort(lines)
	return lines
}
