// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// TestAProjectsTests checks what the tests of a new project find and measure. Its kind Vault has
// the example, and Lock has the code of a further kind.
func TestAProjectsTests(t *testing.T) {
	if testing.Short() {
		t.Skip("building a project and testing it three times takes minutes")
	}
	t.Parallel()
	repo, err := top(t.Context())
	must(t, err)
	home := t.TempDir()
	shell(t, home, "go -C '"+repo+`/cmd/wherry' build -o "$PWD/wherry" .
		./wherry new 'my vault' --module example.com/vault --group storage.example.com --kind Vault --webhooks=false
		cd 'my vault'; ../wherry add kind Lock`)
	dir := filepath.Join(home, "my vault")
	vault, lock := filepath.Join(dir, "internal/controller/vault_controller.go"), filepath.Join(dir, "internal/controller/lock_controller.go")

	t.Run("coverage", func(t *testing.T) { checkCoverage(t, dir) })
	t.Run("samples", func(t *testing.T) { checkSamples(t, dir) })
	t.Run("auth-provider", func(t *testing.T) { checkAuthProvider(t, dir) })

	t.Run("prerequisites", func(t *testing.T) {
		write(t, filepath.Join(dir, "test/prerequisites/keys.yml"), keyCRD)
		replaceIn(t, lock, `"context"`, `"context"; "k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"`,
			"var desired []client.Object", `key := &unstructured.Unstructured{Object: map[string]any{"apiVersion": "other.io/v1", "kind": "Key"}}
			key.SetNamespace(obj.Namespace); key.SetName(obj.Name); desired := []client.Object{key}`,
			"[]client.ObjectList{}",
			`[]client.ObjectList{&unstructured.UnstructuredList{Object: map[string]any{"apiVersion": "other.io/v1", "kind": "KeyList"}}}`)

		// The plan is impossible, and so fails, unless the controller writes the child.
		const plan = "WHERRY_FAULT='leader changes during apply keys.other.io default/lock-sample #1 of step 1'"
		shell(t, dir, plan+" go test -vet=off -run TestFaultsLock ./test/e2e")
	})

	t.Run("a reconciler that always fails", func(t *testing.T) {
		replaceIn(t, vault, `"context"`, `"context"; "errors"`, "children := ",
			`if obj.Name != "" { return ctrl.Result{}, errors.New("the vault is flooded") }; children := `)
		// This one does not even write a status.
		replaceIn(t, lock, `"context"`, `"context"; "errors"`, "return keep.Status(",
			`if obj.Name != "" { return ctrl.Result{}, errors.New("the lock is rusty") }; return keep.Status(`)

		cmd := exec.CommandContext(t.Context(), "go", "test", "-vet=off", "-short", "-run", "TestFaults", "./test/e2e")
		cmd.Dir = dir
		said, _ := cmd.CombinedOutput() // the text tells how each test has ended
		contains(t, string(said), "--- FAIL: TestFaults ", "the vault is flooded", "--- FAIL: TestFaultsLock ", "the lock is rusty")
	})
}

// checkCoverage leaves out TestFaults, so all that is covered has run in the operator's process.
func checkCoverage(t *testing.T, dir string) {
	write(t, filepath.Join(dir, "internal/unused/unused.go"), "package unused\n\nfunc One() int { return 1 }\n")
	write(t, filepath.Join(dir, "internal/constants/constants.go"), "package constants\n\nconst One = 1\n\nfunc Nothing() {}\n")
	write(t, filepath.Join(dir, "cmd/constants.go"), "package main\n\nimport _ \"example.com/vault/internal/constants\"\n")

	cmd := exec.CommandContext(t.Context(), "make", "coverage")
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "MAKEFLAGS=", "MAKELEVEL=", "GOFLAGS="+goEnv(t, "GOFLAGS")+" -skip=TestFaults")
	said, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("make coverage: %v\n%s", err, said)
	}

	for _, name := range []string{"cmd", "internal/controller"} {
		if !regexp.MustCompile(`example.com/vault/` + name + `\s+coverage: ([4-9]\d|100)\.\d% of statements\n`).Match(said) {
			t.Errorf("want a share of at least 40%% for %s, got:\n%s", name, said)
		}
	}
	_, summary, _ := strings.Cut(string(said), "With the process of the operator:\n")
	if !regexp.MustCompile(`^(\t\S+\s+coverage: \S+ of statements\n)+$`).MatchString(summary) {
		t.Errorf("want one package in each line, got:\n%s", summary)
	}
	contains(t, summary, "example.com/vault/internal/unused\t\tcoverage: 0.0% of statements\n")
	for line := range strings.Lines(read(t, filepath.Join(dir, "bin/cover.out"))) {
		if !strings.HasPrefix(line, "example.com/vault/") && !strings.HasPrefix(line, "mode: ") {
			t.Fatalf("the profile has %q, want only the project's own packages", line)
		}
	}
	shell(t, dir, "go tool cover -func=bin/cover.out | grep 'vault_children.go.*desiredService.*100.0%'")
}

const keyCRD = `apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: keys.other.io, resourceVersion: "81234", uid: 0b1f7c0e-52c5-4b7e-9d53-7a4c1f0e8d11}
spec:
  group: other.io
  names: {kind: Key, plural: keys}
  scope: Namespaced
  versions:
  - {name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}
`
