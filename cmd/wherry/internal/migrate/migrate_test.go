// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/mod/modfile"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
)

func TestThereAndBack(t *testing.T) {
	publish(t)
	for name, prepare := range map[string]string{
		"plain":                    "version",
		"vendored":                 "mod vendor",
		"held by replace":          "mod edit -replace k8s.io/client-go=k8s.io/client-go@v0.36.0",
		"its own workspace":        "work init .",
		"vendored workspace":       "work init .;work vendor",
		"vendored, in a workspace": "mod vendor;work init .",
	} {
		t.Run(name, func(t *testing.T) {
			dir := operator(t, t.TempDir())
			for args := range strings.SplitSeq(prepare, ";") {
				goIn(t, dir, args)
			}
			to := checkout(t, filepath.Join(dir, "third_party", "wherry"))
			before := read(t, dir)
			for range 2 {
				if said := run(t, to, dir); !strings.HasSuffix(said, "It builds.\n") {
					t.Error(said)
				}
			}
			contains(t, read(t, dir)["go.mod"], "component-helpers v0.37.0", "=> ./third_party/wherry/compat")
			goIn(t, dir, "list -export")
			undo(t, dir)
			unchanged(t, dir, before)
		})
	}
}

func TestUndoKeepsEdits(t *testing.T) {
	publish(t)
	to := checkout(t, t.TempDir())
	for _, c := range []struct{ first, again bool }{{false, false}, {false, true}, {true, false}, {true, true}} {
		t.Run(fmt.Sprintf("%+v", c), func(t *testing.T) {
			dir := operator(t, t.TempDir())
			if c.first {
				firstMigrate(t, to.Checkout, dir)
				goIn(t, dir, "mod tidy")
			} else {
				run(t, to, dir)
			}
			write(t, dir, files{"mine.go": `package main; import _ "example.com/mine"`})
			goIn(t, dir, "get example.com/mine example.com/unused example.com/lib@v1.2.0")
			mod := strings.Replace(read(t, dir)["go.mod"], "/compat\n", "/compat // on trial\n", 1)
			write(t, dir, files{"go.mod": mod + "\n// my note\nexclude example.com/old v0.9.0\nreplace example.com/x => ../x\n"})
			if c.again {
				run(t, to, dir)
			}
			undo(t, dir)
			mod = read(t, dir)["go.mod"]
			contains(t, mod, "mine v1.0.0", "unused v1.0.0", "lib v1.2.0 // why we need it", "// my note\nexclude", "=> ../x", "// on trial",
				"go 1.24.0", "client-go v0.36.0 // indirect", "component-helpers v0.36.0", "old v1.0.0 // indirect")
			if strings.Contains(mod, "wherry") || strings.Contains(mod, "compat") {
				t.Error(mod)
			}
		})
	}
}

func TestLayoutOfGoModStays(t *testing.T) {
	publish(t)
	dir, to := operator(t, t.TempDir()), checkout(t, t.TempDir())
	// Wherry brings in a module that the operator lacks.
	write(t, to.Checkout, files{"mine.go": `package x; import _ "example.com/mine"`})
	goIn(t, to.Checkout, "mod tidy")
	before := read(t, dir)["go.mod"]
	run(t, to, dir)
	mod := read(t, dir)["go.mod"]
	if strings.Count(mod, "require ") != 2 {
		t.Errorf("want one block of direct and one of indirect requirements:\n%s", mod)
	}
	const note = "// my note\n"
	undo(t, write(t, dir, files{"go.mod": note + mod}))
	if got := read(t, dir)["go.mod"]; got != note+before {
		t.Errorf("got\n%s\nwant\n%s", got, note+before)
	}
}

func TestUndoToAnOlderAPI(t *testing.T) {
	proxy := publish(t)
	for _, version := range []string{"v0.23.3", "v0.25.0", origin.API, "v0.26.0"} {
		serve(t, proxy, splitModule(origin.ControllerRuntime+"@"+version), time.Time{},
			files{"go.mod": "module " + origin.ControllerRuntime + "\ngo 1.24.0\n", "x.go": "package x"})
	}

	to := checkout(t, t.TempDir())
	for version, want := range map[string]bool{
		"v0.22.4": true, "v0.23.3": true, "v0.24.1": true, "v0.25.0": false, origin.API: false, "v0.26.0": false,
	} {
		dir := operator(t, t.TempDir())
		goIn(t, dir, "get "+origin.ControllerRuntime+"@"+version)
		run(t, to, dir)
		if said := undo(t, dir); strings.Contains(said, "may not compile with controller-runtime "+version) != want {
			t.Errorf("%s: want a warning: %t, got: %s", version, want, said)
		}
	}
}

func TestUndoOfFirstMigrate(t *testing.T) {
	publish(t)
	for _, folder := range []string{"./third_party/wherry", "third_party/wherry"} {
		dir := operator(t, t.TempDir())
		goIn(t, dir, "mod vendor")
		checkout(t, filepath.Join(dir, folder))
		before := read(t, dir)
		firstMigrate(t, folder, dir)
		if modfile.IsDirectoryPath(folder) { // the go command cannot read the other
			goIn(t, dir, "mod tidy")
			goIn(t, dir, "mod vendor")
		}
		undo(t, dir)
		unchanged(t, dir, before)
	}
}

// A migration that is killed while it downloads has already changed go.mod.
func TestUndoAfterKill(t *testing.T) {
	publish(t)
	to := checkout(t, t.TempDir())
	for _, again := range []bool{false, true} {
		dir := operator(t, t.TempDir())
		before := read(t, dir)
		p, err := open(t.Context(), io.Discard, dir)
		must(t, err)
		killed, kill := context.WithCancel(t.Context())
		kill()
		if p.migrate(killed, to) == nil { // without atomically, nothing is put back
			t.Fatal("the migration has finished")
		}
		contains(t, read(t, dir)["go.mod"], "component-helpers v0.37.0")
		if again {
			run(t, to, dir)
		}
		undo(t, dir)
		unchanged(t, dir, before)
	}
}

func TestUndoAfterPinAndWithoutCheckout(t *testing.T) {
	publish(t)
	dir, second := operator(t, t.TempDir()), checkout(t, filepath.Join(t.TempDir(), "second one"))
	before := read(t, dir)
	run(t, checkout(t, t.TempDir()), dir)
	must(t, Pin(t.Context(), io.Discard, second, dir))
	contains(t, read(t, dir)["go.mod"], "second one/compat")
	must(t, os.RemoveAll(second.Checkout))
	undo(t, dir)
	unchanged(t, dir, before)
}

func TestUndoKeepsWherryThatIsImported(t *testing.T) {
	publish(t)
	dir := operator(t, t.TempDir())
	run(t, checkout(t, t.TempDir()), dir)
	write(t, dir, files{"own.go": `package main; import _ "` + origin.Root + `"`})
	contains(t, undo(t, dir), "own.go:1: this file imports Wherry")
	if mod := read(t, dir)["go.mod"]; strings.Contains(mod, "compat") {
		t.Error(mod)
	}
}

func TestEditsInVendor(t *testing.T) {
	publish(t)
	dir, to := operator(t, t.TempDir()), checkout(t, t.TempDir())
	patch := files{"vendor/example.com/lib/x.go": "package x // patched"}
	goIn(t, dir, "mod vendor")
	before := read(t, write(t, dir, patch))
	contains(t, run(t, to, dir), "was left alone", "Builds that use it will fail")
	undo(t, dir)
	unchanged(t, dir, before)

	goIn(t, dir, "mod vendor")
	run(t, to, dir)
	_, aside, _ := strings.Cut(undo(t, write(t, dir, patch)), "It is kept as ")
	aside, _, _ = strings.Cut(aside, ".\n")
	contains(t, read(t, aside)["example.com/lib/x.go"], "patched")
}

func TestWorkspace(t *testing.T) {
	publish(t)
	top, to := t.TempDir(), checkout(t, t.TempDir())
	dir, other := operator(t, filepath.Join(top, "operator")), operator(t, filepath.Join(top, "other"))
	goIn(t, other, "mod edit -module example.com/other")
	before := read(t, write(t, top, files{
		"go.work":         "go 1.24.0\n\nuse (\n\t./api\n\t./operator\n\t./other\n)\n",
		"api/go.mod":      "module example.com/api\ngo 1.24.0\nrequire k8s.io/client-go v0.36.0\n",
		"api/x.go":        "package x",
		"operator/api.go": `package main; import _ "example.com/api"`,
	}))
	contains(t, run(t, to, dir), "It builds.", "wherry migrate "+other, "get k8s.io/client-go@v0.37.0")
	run(t, to, other)
	contains(t, undo(t, other), "keeps the whole workspace on Wherry", "--undo "+dir)
	undo(t, dir)
	must(t, os.RemoveAll(filepath.Join(top, "go.work.sum"))) // any go command may add to it
	unchanged(t, top, before)
}

func TestAdviceForAForkInAnOddFolder(t *testing.T) {
	publish(t)
	top := write(t, t.TempDir(), files{"fork/go.mod": "module " + origin.ControllerRuntime, "fork/x.go": "package x"})
	dir := operator(t, filepath.Join(top, "my operator"))
	goIn(t, dir, "mod edit -replace "+origin.ControllerRuntime+"@v0.24.1=../fork")
	contains(t, run(t, checkout(t, t.TempDir()), dir), "was replaced by ../fork", "--undo '"+dir+"'")
}

func TestLibraryThatDoesNotCompile(t *testing.T) {
	publish(t)
	dir := operator(t, write(t, t.TempDir(), files{"stale.go": `package main; import _ "example.com/stale"`}))
	var said strings.Builder
	contains(t, fmt.Sprint(Run(t.Context(), &said, checkout(t, t.TempDir()), dir)), "does not build yet")
	contains(t, said.String(), "undefined: c.V36", "To do:\n- go.mod:", "go get example.com/stale@latest")
}

func TestErrorsChangeNothing(t *testing.T) {
	publish(t)
	to := checkout(t, t.TempDir())
	for want, extra := range map[string]files{
		"nothing to migrate":               {"go.mod": "module example.com/x\n"},
		"go.mod:1: unknown directive":      {"go.mod": "nonsense\n"},
		"go.mod: move the file away first": {"go.mod.orig": "of a merge"},
		"go.sum: move the file away first": {"go.sum.orig": "of a merge"},
		"go.work:3 replaces controller":    {"go.work": "go 1.24.0\nuse .\nreplace sigs.k8s.io/controller-runtime => ../fork\n"},
		"nothing was changed: go mod tidy": {"x.go": `package main; import _ "example.com/nowhere"`},
	} {
		dir := write(t, operator(t, t.TempDir()), extra)
		before := read(t, dir)
		contains(t, fmt.Sprint(Run(t.Context(), io.Discard, to, dir)), want)
		canPin := want == "nothing to migrate"
		if Undo(t.Context(), io.Discard, dir) == nil || !canPin && Pin(t.Context(), io.Discard, to, dir) == nil {
			t.Errorf("%s: undo or pin succeeds without a migration", want)
		}
		unchanged(t, dir, before)
	}
}

func TestRaise(t *testing.T) {
	mod, err := modfile.Parse("go.mod", []byte(`require (
	k8s.io/kubernetes v1.36.1
	k8s.io/kubectl v0.37.9
	k8s.io/klog v0.4.0
)
replace k8s.io/api => example.com/fork v0.36.0
`), nil)
	must(t, err)
	must(t, raiseKubernetes(mod, "v0.37.3"))
	contains(t, string(modfile.Format(mod.Syntax)), "kubernetes v1.37.3", "kubectl v0.37.9", "klog v0.4.0", "fork v0.36.0", "v0.0.0 => k8s.io/streaming v0.37.3")
	contains(t, fmt.Sprint(replacementFindings("go.mod", mod.Replace, "v0.37.3")), "[go.mod:6: k8s.io/api is replaced")
}

func TestStagingModulesAreThoseOfTheServer(t *testing.T) {
	mod, err := readMod("../../../../test/apiserver/go.mod")
	must(t, err)
	var want []string
	for _, r := range mod.Replace {
		want = append(want, strings.TrimPrefix(r.Old.Path, "k8s.io/"))
	}
	if !slices.Equal(staging, want) {
		t.Errorf("staging must be %v", want)
	}
}

func TestInspect(t *testing.T) {
	t.Setenv("KUBEBUILDER_ASSETS", "/somewhere")
	in, err := inspect(write(t, t.TempDir(), files{
		"Makefile":   "test:\n\tKUBEBUILDER_ASSETS=x go test ./...\nENVTEST_VERSION ?= $(shell go list -m sigs.k8s.io/controller-runtime)\n",
		"Dockerfile": "FROM golang\n# go build\nRUN go mod download\n",
		"main.go": `package main
import (
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllertest"
	"sigs.k8s.io/controller-runtime/pkg/envtest"
	logf "sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/webhook/conversion"
)
func main() {
	logf.Log = logf.Log.WithName("x")
	envtest.DefaultKubeAPIServerFlags = nil
	_ = ctrl.Options{LeaderElectionResourceLockInterface: nil}
	env.BinaryAssetsDirectory = "bin"
	ctrl.NewWebhookManagedBy(mgr).For(&v1.Memo{}).
		WithValidator(v).
		WithCustomPath("/x")
	conversion.NewWebhookHandler(scheme)
	_ = controllertest.FakeInformer{Synced: true}
	ctrl.NewWebhookManagedBy(mgr, &v1.Memo{}).WithValidator(v)
	time.Local = nil
}`}), true)
	must(t, err)
	want := []string{"KUBEBUILDER_ASSETS is set", "Dockerfile:3: the container", "Dockerfile:3: remove",
		"Makefile:3: the controller-runtime version", "Makefile:2: KUBEBUILDER_ASSETS",
		"main.go:10: assigning to log.Log", "main.go:11: assigning to envtest.Default",
		"main.go:12: wrap a client-go lock", "main.go:13: BinaryAssetsDirectory",
		"main.go:14: use ctrl.NewWebhookManagedBy(mgr, &v1.Memo{}), and remove .For(&v1.Memo{})", "main.go:15: use WithCustomValidator",
		"main.go:16: use WithDefaulterCustomPath", "main.go:17: pass mgr.GetConverterRegistry()",
		"main.go:18: use controllertest.NewFakeInformer"}
	if got := slices.Concat(in.findings, in.edits); !slices.EqualFunc(got, want, strings.HasPrefix) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestEditsSince(t *testing.T) {
	for version, want := range map[string]int{"v0.26.0": 1, "v0.25.1": 0, "v0.24.1": 0, "v0.22.0": 0, "v0.21.0": 1, "v0.15.0": 3} {
		if got := editsSince(version); len(got) != want {
			t.Errorf("%s: want %d lines: %q", version, want, got)
		}
	}
}
