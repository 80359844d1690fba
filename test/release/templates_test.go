// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build unix

package main

import (
	"fmt"
	"testing"
)

// The output of each template works as a project's first kind without an edit. Its kinds have names
// that are awkward in Go: an initialism, and a keyword once it is lowercased.
func TestTemplateAsFirstKind(t *testing.T) {
	if testing.Short() {
		t.Skip("testing, linting and running two projects takes minutes")
	}
	t.Parallel()

	for name, tc := range map[string]struct{ flags, resource string }{
		"stateful with webhooks":    {flags: "--template stateful --kind DNS --webhooks", resource: "dnses"},
		"external without webhooks": {flags: "--template external --kind Type", resource: "types"},
	} {
		t.Run(name, func(t *testing.T) {
			term := newTerminalInProject(t, "--group net.acme.io "+tc.flags)
			defer term.stopBackground(t)

			checkNoPrototypeNames(t, term)
			containsNone(t, term.mustRun(t, "make test"), "Warning", "warning:")
			lintProject(t, term)
			term.mustRun(t, "make chart")

			// The second run finds the first one's objects.
			for range 2 {
				runSamples(t, term, tc.resource)
			}
		})
	}
}

// Both templates can be added to the example's project, twice each and in two API groups, and the
// other commands still work afterwards.
func TestTemplatesTogether(t *testing.T) {
	if testing.Short() {
		t.Skip("testing a project with five kinds takes minutes")
	}
	t.Parallel()

	term := newTerminalInProject(t, "--group net.acme.io --kind Backup")
	defer term.stopBackground(t)
	term.mustRun(t, `wherry add kind Type --template stateful
wherry add kind DNS --template external
wherry add kind Type --template stateful --group auth.acme.io
wherry add kind User --template external --group auth.acme.io`)
	checkNoPrototypeNames(t, term)

	for _, kind := range []string{"Type --group net.acme.io", "DNS"} {
		output := term.mustRun(t, fmt.Sprintf("wherry add webhook %s; wherry add version %[1]s v1; wherry promote %[1]s v1", kind))
		containsNone(t, output, "compile errors", "does not compile")
	}
	term.mustRun(t, "wherry add namespaces default")
	term.mustRun(t, "git add --all; git commit --quiet --message Grow")
	contains(t, term.mustRun(t, "wherry upgrade --scaffold"), "It builds.")

	containsNone(t, term.mustRun(t, "make test"), "Warning", "warning:")
	lintProject(t, term)
	runSamples(t, term, "types.net.acme.io,types.auth.acme.io,dnses,users.auth.acme.io")
}

// A kind without a controller and single webhooks need no edit either. A real server must call each
// webhook, whether it came first or second, and whether or not the project has one of the other sort.
func TestKindAndWebhookFlags(t *testing.T) {
	if testing.Short() {
		t.Skip("testing a project in two states takes a minute or more")
	}
	t.Parallel()

	term := newTerminalInProject(t, "")
	const runTests = "make generate; go test -v ./test/e2e"

	term.mustRun(t, `wherry add kind Theme --group net.acme.io --controller=false
wherry add webhook Theme --defaulting=false
wherry add webhook ConfigMap --defaulting=false`)
	contains(t, term.mustRun(t, runTests), "--- PASS: TestThemeWebhooks", "--- PASS: TestConfigMapWebhooks/validator")
	containsNone(t, term.mustRun(t, "make --silent render"), "kind: MutatingWebhookConfiguration", "observedGeneration")

	term.mustRun(t, `wherry add version Theme v1
wherry add webhook Theme
wherry add webhook ConfigMap
wherry add webhook Service --validation=false`)
	contains(t, term.mustRun(t, runTests),
		"--- PASS: TestThemeWebhooks", "--- PASS: TestThemeDefaulter", "--- PASS: TestThemeConversion_v1",
		"--- PASS: TestConfigMapWebhooks/validator", "--- PASS: TestConfigMapDefaulter/defaulter",
		"--- PASS: TestServiceWebhooks/defaulter")
	lintProject(t, term)
}

// newTerminalInProject runs "wherry new" with the flags, and returns a terminal in the project's
// directory. Its kubectl uses the cluster of "make run".
func newTerminalInProject(t *testing.T, flags string) *terminal {
	term := newTerminal(t)
	term.runAndKeepState(t, `go -C wherry/cmd/wherry install
export PATH="$GOBIN:$PATH" KUBECONFIG="$PWD/shop/.wherry/kubeconfig"
wherry new shop --module acme.io/shop `+flags+`
cd shop
git config user.name tester
git config user.email tester@acme.invalid`)
	return term
}

// checkNoPrototypeNames fails the test if a file still mentions the kinds that the guides use.
func checkNoPrototypeNames(t *testing.T, term *terminal) {
	t.Helper()
	const pattern = `[Ww]iki|tools\.example\.com|Account(Spec|Status|Reconciler|List)|accounts/|account[A-Z_-]`
	if found := term.mustRun(t, "git grep --untracked -nE '"+pattern+"' -- . ':!go.*' ':!hack' || test $? = 1"); found != "" {
		t.Errorf("the project mentions another project's names:\n%s", found)
	}
}

// runSamples starts "make run", applies the samples, and waits until those of the resources are ready.
func runSamples(t *testing.T, term *terminal, resources string) {
	t.Helper()
	term.stopBackground(t)
	term.startBackground(t, step{text: "make run\n", output: "Try in another terminal: ...\n"})
	term.mustRun(t, "kubectl apply -k config/samples")
	term.mustRun(t, "kubectl wait --for=condition=Ready --timeout=2m --all "+resources)
}

// lintProject runs make lint with its own temporary directory. golangci-lint keeps a lock there,
// and fails if a parallel test is holding it.
func lintProject(t *testing.T, term *terminal) {
	t.Helper()
	term.mustRun(t, fmt.Sprintf("TMPDIR=%q make lint", t.TempDir()))
}
