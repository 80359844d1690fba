// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build unix

package deploy

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"
)

// These tests handle the Namespaces of the project "shop", whose namespace is "team". A script
// stands in for kubectl, so that any request can fail. test/integration/ship and
// test/release/neighbours_test.go have the slower tests, with a real kubectl and API server.

// fakeKubectl maps the arguments of kubectl, in which * matches any text, to its response. Any
// other call succeeds, and is recorded as a write.
type fakeKubectl map[string]response

// A response is what one call of kubectl prints.
type response struct {
	stdout, stderr string
	exitCode       int
}

const getNamespace = "get namespace team --ignore-not-found --show-managed-fields --output=json"

var forbidden = response{stderr: "Error from server (Forbidden): no access\n", exitCode: 1}

// A result is what one run of the command has done.
type result struct {
	writes string // the arguments of each write, one call on each line
	sent   string // the manifests that those calls got in a file, or on their standard input
	output string // the standard output and the standard error
	err    error
}

// recordWrite is the end of the script. It replaces the name of a manifest's file with FILE.
const recordWrite = `
call="$*"
case $call in
*--filename=-) cat >>sent ;;
*--filename\ *) cat "${call##* }" >>sent; call="${call% *} FILE" ;;
esac
printf '%s\n' "$call" >>writes
`

// dropPinnedFlags is the start of the script. test/integration/ship checks what these flags do.
const dropPinnedFlags = `
for arg; do
	shift
	case $arg in --selector= | --dry-run=none | --interactive=false | --wait=true | --cascade=background) ;; *) set -- "$@" "$arg" ;; esac
done
`

func (k fakeKubectl) script() string {
	var script strings.Builder
	script.WriteString(dropPinnedFlags)
	for args, r := range k {
		pattern := "'" + strings.ReplaceAll(args, "*", "'*'") + "'"
		fmt.Fprintf(&script, "case $* in %s) printf %%s %s; printf %%s %s >&2; exit %d ;; esac\n",
			pattern, quote(r.stdout), quote(r.stderr), r.exitCode)
	}
	return script.String() + recordWrite
}

// run applies or deletes the Namespaces in the manifests.
func (k fakeKubectl) run(t *testing.T, step, manifests string) result {
	t.Helper()
	return runStep(t, k.script(), manifests, step, "sh", "./kubectl")
}

// handleNamespaces runs the step "apply" or "delete" for the Namespaces in install.yaml.
func handleNamespaces(ctx context.Context, step string, kubectl []string) error {
	in, err := open(Options{File: "install.yaml", Project: "shop", Kubectl: kubectl})
	if err != nil {
		return err
	}
	if step == "delete" {
		return in.deleteNamespaces(ctx)
	}

	if err := in.validateNamespaces(); err != nil {
		return err
	}
	return in.applyNamespaces(ctx)
}

// runStep runs a step in a new directory with the files kubectl and install.yaml.
func runStep(t *testing.T, script, manifests, step string, kubectl ...string) result {
	t.Helper()
	t.Chdir(t.TempDir())
	for name, text := range map[string]string{"kubectl": script, "install.yaml": manifests, "writes": "", "sent": ""} {
		must(t, os.WriteFile(name, []byte(text), 0o600))
	}

	output, err := os.Create("output")
	must(t, err)
	stdout, stderr := os.Stdout, os.Stderr
	defer func() { os.Stdout, os.Stderr = stdout, stderr }()
	os.Stdout, os.Stderr = output, output

	runErr := handleNamespaces(t.Context(), step, kubectl)

	must(t, output.Close())
	return result{writes: readFile(t, "writes"), sent: readFile(t, "sent"), output: readFile(t, "output"), err: runErr}
}

// namespaceWith returns the Namespace "team" as YAML, with further fields of its metadata.
func namespaceWith(metadata ...string) string {
	return "apiVersion: v1\nkind: Namespace\nmetadata:\n  name: team\n  " + strings.Join(metadata, "\n  ") + "\n"
}

// createdByShop is the metadata of a namespace that the project has created.
const createdByShop = "annotations: {wherry.dev/created-by: shop}"

// toJSON converts YAML to JSON with sorted keys.
func toJSON(t *testing.T, text string) string {
	t.Helper()
	converted, err := yaml.YAMLToJSONStrict([]byte(text))
	must(t, err)
	return string(converted)
}

func readFile(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(name)
	must(t, err)
	return strings.TrimSpace(string(text))
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
