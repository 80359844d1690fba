// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// shell runs a command line in dir.
func shell(t *testing.T, dir, line string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "sh", "-e", "-c", line)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", line, err, out)
	}
}

// TestScaffoldIsGenerated checks that the generated files of the scaffold are up to date.
//
// It is not parallel, so that it compiles the generator before the other tests start. Side by side, each of them would do that.
func TestScaffoldIsGenerated(t *testing.T) {
	if testing.Short() {
		t.Skip("compiling the generator takes half a minute")
	}
	repo := clone(t)
	shell(t, filepath.Join(repo, "examples", "operator"), "make -s generate")
	changed, err := git(t.Context(), repo, "status", "--porcelain")
	if err != nil {
		t.Fatal(err)
	}
	if changed != "" {
		t.Errorf("make generate in examples/operator changes files; run it and commit what it writes:\n%s", changed)
	}
}

// TestScaffoldPassesVet is not parallel for the same reason: make test in each project reuses what vet has found out about client-go.
func TestScaffoldPassesVet(t *testing.T) {
	if testing.Short() {
		t.Skip("analyzing the dependencies takes a minute")
	}
	shell(t, filepath.Join("..", "..", "examples", "operator"), "go vet ./...")
}

// Go ignores all flags after a word that is no flag. So a new operator must exit, and name the word.
func TestScaffoldRejectsStrayArguments(t *testing.T) {
	if testing.Short() {
		t.Skip("building the operator takes half a minute")
	}
	t.Parallel()

	dir := t.TempDir()
	operator := filepath.Join(dir, "manager")
	shell(t, filepath.Join("..", "..", "examples", "operator"), "go build -o '"+operator+"' ./cmd")

	for name, tc := range map[string]struct{ args, want string }{
		"value of a boolean": {args: "--leader-elect true --zap-devel", want: "unexpected argument 'true'"},
		"split list":         {args: "--watch-namespaces=a b", want: "unexpected argument 'b'"},
		"value of a string":  {args: "--watch-namespaces a,b", want: "absent-kubeconfig"},
	} {
		t.Run(name, func(t *testing.T) {
			// An operator that accepts the arguments stops at this file.
			args := append([]string{"--kubeconfig", filepath.Join(dir, "absent-kubeconfig")}, strings.Fields(tc.args)...)
			output, err := exec.CommandContext(t.Context(), operator, args...).CombinedOutput()

			if err == nil {
				t.Error("the operator exited with 0, want a failure")
			}
			contains(t, string(output), tc.want)
		})
	}
}

// TestMakeTestShowsWarningsAndPanics has a cluster-scoped kind with a child, and without its /finalizers marker. Then its reconciler
// gets a bug.
func TestMakeTestShowsWarningsAndPanics(t *testing.T) {
	if testing.Short() {
		t.Skip("building a project and testing it twice takes a minute")
	}
	t.Parallel()
	repo, err := top(t.Context())
	must(t, err)
	home := t.TempDir()
	shell(t, home, "go -C '"+repo+`/cmd/wherry' build -o "$PWD/wherry" .
		./wherry new 'my vault' --module example.com/vault --group storage.example.com --kind Vault --namespaced=false`)
	dir := filepath.Join(home, "my vault")
	reconciler := filepath.Join(dir, "internal/controller/vault_controller.go")
	const marker = "// +kubebuilder:rbac:groups=storage.example.com,resources=vaults/finalizers,verbs=update\n"
	replaceIn(t, reconciler,
		marker, `// +kubebuilder:rbac:groups="",resources=configmaps,verbs=get;list;watch;create;patch;delete`+"\n",
		`"context"`, `"context"; corev1 "k8s.io/api/core/v1"`,
		"var desired []client.Object",
		`desired := []client.Object{&corev1.ConfigMap{ObjectMeta: ctrl.ObjectMeta{Namespace: "default", Name: obj.Name}}}`,
		"[]client.ObjectList{}", "[]client.ObjectList{&corev1.ConfigMapList{}}")
	said, err := makeTest(t, dir)
	if err != nil {
		t.Fatalf("a missing /finalizers marker fails the tests: %v\n%s", err, said)
	}
	contains(t, said, "Warning: on OpenShift", "\t"+marker)
	shell(t, dir, "grep -q 'func TestFaults(' test/e2e/*_test.go; go test -short -run TestFaults ./test/e2e")

	replaceIn(t, reconciler, "children := ", "_ = *obj.DeletionTimestamp\nchildren := ")
	said, err = makeTest(t, dir)
	if err == nil || strings.Contains(said, "after 2m") || strings.Contains(said, "raise WaitTimeout") {
		t.Errorf("after a panic, make test ends with %v, want a failure without a wait:\n%s", err, said)
	}
	_, report, _ := strings.Cut(said, "a reconciler has panicked:\n")
	if lines := strings.Split(report, "\n"); len(lines) < 4 || !strings.Contains(lines[3], "/vault_controller.go:") {
		t.Errorf("the stack does not begin at the panic:\n%s", said)
	}
}
