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

// TestAProjectsTests checks the tests that "wherry new" generates. The project has two kinds: Vault
// with the example reconciler, and Lock with the empty one from "wherry add kind". The subtests
// share the project, and the last two edit its reconcilers.
func TestAProjectsTests(t *testing.T) {
	if testing.Short() {
		t.Skip("building a project and testing it three times takes minutes")
	}
	t.Parallel()

	dir := newProject(t, "my vault",
		"--module example.com/vault --group storage.example.com --kind Vault")
	shell(t, dir, "../wherry add kind Lock")
	vaultController := filepath.Join(dir, "internal/controller/vault_controller.go")
	lockController := filepath.Join(dir, "internal/controller/lock_controller.go")

	t.Run("coverage", func(t *testing.T) { checkCoverage(t, dir) })
	t.Run("samples", func(t *testing.T) { checkSamples(t, dir) })
	t.Run("auth-provider", func(t *testing.T) { checkAuthProvider(t, dir) })

	// The fault tests install the CRDs in test/prerequisites, so a Lock can have a Key as its child.
	t.Run("prerequisites", func(t *testing.T) {
		write(t, filepath.Join(dir, "test/prerequisites/keys.yml"), keyCRD)
		addImports(t, lockController, `"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"`)
		replaceIn(t, lockController, "var desired []client.Object", `
			key := &unstructured.Unstructured{Object: map[string]any{"apiVersion": "other.io/v1", "kind": "Key"}}
			key.SetNamespace(obj.Namespace)
			key.SetName(obj.Name)
			desired := []client.Object{key}`)
		replaceIn(t, lockController, "[]client.ObjectList{}", `[]client.ObjectList{
			&unstructured.UnstructuredList{Object: map[string]any{"apiVersion": "other.io/v1", "kind": "KeyList"}},
		}`)

		// The test fails unless this fault is injected, which proves that the Key was applied.
		const plan = "WHERRY_FAULT='leader changes during apply keys.other.io default/lock-sample #1 of step 1'"
		shell(t, dir, plan+" go test -vet=off -run TestFaultsLock ./test/e2e")
	})

	// The fault tests must fail for such a reconciler, and show its error.
	t.Run("a reconciler that always fails", func(t *testing.T) {
		addImports(t, vaultController, `"errors"`)
		insertBefore(t, vaultController, "children := ",
			`if obj.Name != "" { return ctrl.Result{}, errors.New("the vault is flooded") }; `)
		// This one does not even write a status.
		addImports(t, lockController, `"errors"`)
		insertBefore(t, lockController, "return keep.Status(",
			`if obj.Name != "" { return ctrl.Result{}, errors.New("the lock is rusty") }; `)

		cmd := exec.CommandContext(t.Context(), "go", "test", "-vet=off", "-short", "-run", "TestFaults", "./test/e2e")
		cmd.Dir = dir
		output, _ := cmd.CombinedOutput() // the text tells how each test has ended

		contains(t, string(output), "--- FAIL: TestFaults ", "the vault is flooded")
		contains(t, string(output), "--- FAIL: TestFaultsLock ", "the lock is rusty")
	})
}

// checkCoverage checks that "make coverage" counts the code that runs in the operator's process. It
// skips TestFaults, which would run the reconcilers in the test's own process.
func checkCoverage(t *testing.T, dir string) {
	// The summary must cope with a package that is not linked, and with one without statements.
	write(t, filepath.Join(dir, "internal/unused/unused.go"), "package unused\n\nfunc One() int { return 1 }\n")
	write(t, filepath.Join(dir, "internal/constants/constants.go"),
		"package constants\n\nconst One = 1\n\nfunc Nothing() {}\n")
	write(t, filepath.Join(dir, "cmd/constants.go"),
		"package main\n\nimport _ \"example.com/vault/internal/constants\"\n")

	cmd := exec.CommandContext(t.Context(), "make", "coverage")
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "MAKEFLAGS=", "MAKELEVEL=", "GOFLAGS="+goEnv(t, "GOFLAGS")+" -skip=TestFaults")
	output, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("make coverage: %v\n%s", err, output)
	}

	const atLeast40Percent = `\s+coverage: ([4-9]\d|100)\.\d% of statements\n`
	for _, name := range []string{"cmd", "internal/controller"} {
		if !regexp.MustCompile(`example.com/vault/` + name + atLeast40Percent).Match(output) {
			t.Errorf("want a share of at least 40%% for %s, got:\n%s", name, output)
		}
	}

	_, summary, _ := strings.Cut(string(output), "With the process of the operator:\n")
	onePackagePerLine := regexp.MustCompile(`^(\t\S+\s+coverage: \S+ of statements\n)+$`)
	if !onePackagePerLine.MatchString(summary) {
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

// keyCRD has a resourceVersion and a UID, as if it had been exported from a cluster.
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
