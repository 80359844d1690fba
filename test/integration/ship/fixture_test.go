// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build unix

package ship_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// A fixture is a new cluster, and a directory with the Makefile of examples/operator. That Makefile
// runs the compiled command, and renders the manifests that the test gives it.
type fixture struct {
	t   *testing.T
	dir string
	env []string
}

// newFixture makes the test parallel.
func newFixture(t *testing.T) fixture {
	t.Helper()
	t.Parallel()
	makefile, err := os.ReadFile("../../../examples/operator/Makefile")
	harness.Must(t, err)
	dir := newProject(t, map[string]string{"Makefile": string(makefile)})

	env := &envtest.Environment{UseExistingCluster: new(false)}
	harness.Start(t, env)
	kubeconfig := filepath.Join(dir, "kubeconfig")
	writeFile(t, kubeconfig, string(env.KubeConfig))
	return fixture{t: t, dir: dir, env: []string{"KUBECONFIG=" + kubeconfig, "MAKEFLAGS="}}
}

// make runs a target for the manifests. Further words of command are variables.
func (f fixture) make(command string, manifests ...string) (string, error) {
	f.t.Helper()
	writeFile(f.t, filepath.Join(f.dir, "manifests.yaml"), documents(manifests...))
	fixed := []string{"make", "-o", "generate", "SHIP=" + shipCommand, "RENDER=cat manifests.yaml"}
	return runIn(f.t, f.dir, f.env, slices.Concat(fixed, strings.Fields(command))...)
}

func (f fixture) mustMake(command string, manifests ...string) string {
	f.t.Helper()
	out, err := f.make(command, manifests...)
	harness.Must(f.t, err)
	return out
}

// deployAs runs the recipe of make deploy as another user, with a CONFIG that was passed.
func (f fixture) deployAs(user string, manifests ...string) (string, error) {
	f.t.Helper()
	writeFile(f.t, filepath.Join(f.dir, "manifests.yaml"), documents(manifests...))
	return runIn(f.t, f.dir, f.env,
		shipCommand, "deploy", "--config-origin=command line", "manifests.yaml", "operator", "kubectl", "--as="+user)
}

func (f fixture) tryKubectl(args string) (string, error) {
	f.t.Helper()
	out, err := runIn(f.t, f.dir, f.env, append([]string{"kubectl"}, strings.Fields(args)...)...)
	return strings.TrimSpace(out), err
}

func (f fixture) kubectl(args string) string {
	f.t.Helper()
	out, err := f.tryKubectl(args)
	harness.Must(f.t, err)
	return out
}

// send gives manifests to a kubectl command, such as create.
func (f fixture) send(command string, manifests ...string) {
	f.t.Helper()
	writeFile(f.t, filepath.Join(f.dir, "sent.yaml"), documents(manifests...))
	f.kubectl(command + " --filename=sent.yaml")
}

// wantBindings checks the bindings that have the name of the operator's. want has the namespace of
// each RoleBinding, after a * for the ClusterRoleBinding.
func (f fixture) wantBindings(when, want string) {
	f.t.Helper()
	got, err := runIn(f.t, f.dir, f.env, "kubectl", "get", "clusterrolebindings,rolebindings", "--all-namespaces",
		"--field-selector=metadata.name="+bindingName, `--output=go-template={{range .items}}{{or .metadata.namespace "*"}} {{end}}`)
	harness.Must(f.t, err)
	expect.Equal(f.t, "bindings "+when, strings.TrimSpace(got), want)
}

// mayReadSecrets waits until the API server's answer for the operator in home is want.
func (f fixture) mayReadSecrets(home, namespace, want string) {
	f.t.Helper()
	harness.Eventually(f.t, "the operator's access to "+namespace+" is "+want, func() error {
		// kubectl exits with 1 for "no".
		got, _ := f.tryKubectl("auth can-i get secrets --namespace=" + namespace + " --as=system:serviceaccount:" + home + ":manager")
		if got != want {
			return fmt.Errorf("got %q", got)
		}
		return nil
	})
}

// The following functions return manifests. The operator has the account "manager" in the namespace
// home, and its role lets it read Secrets.

const (
	bindingName = "team-backup-manager-rolebinding" // with the prefix of an overlay
	rbacVersion = "apiVersion: rbac.authorization.k8s.io/v1\n"
)

func namespace(name string) string {
	return "apiVersion: v1\nkind: Namespace\nmetadata: {name: " + name + "}"
}

func account(home string) string {
	return "apiVersion: v1\nkind: ServiceAccount\nmetadata: {name: manager, namespace: " + home + "}"
}

// role returns a Role, or a ClusterRole if place is empty.
func role(place string) string {
	return fmt.Sprintf(rbacVersion+`kind: %s
metadata: {name: manager-role, namespace: "%s"}
rules: [{apiGroups: [""], resources: [secrets], verbs: [get]}]`, roleKind(place), place)
}

// binding binds role(place) to the account in each of homes.
func binding(place string, homes ...string) string {
	text := fmt.Sprintf(rbacVersion+`kind: %[1]sBinding
metadata: {name: %[2]s, namespace: "%[3]s"}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: %[1]s, name: manager-role}
subjects:`, roleKind(place), bindingName, place)
	for _, home := range homes {
		text += "\n- {kind: ServiceAccount, name: manager, namespace: " + home + "}"
	}
	return text
}

func roleKind(place string) string {
	if place == "" {
		return "ClusterRole"
	}
	return "Role"
}

func forAllNamespaces(home string) string {
	return documents(namespace(home), account(home), role(""), binding("", home))
}

func forNamespaces(home string, places ...string) string {
	all := []string{namespace(home), account(home)}
	for _, place := range places {
		all = append(all, role(place), binding(place, home))
	}
	return documents(all...)
}

// definition returns the CRD of a kind in the group acme.io. The first version is the storage
// version, and each has a field of its own name in its spec.
func definition(kind, scope string, versions ...string) string {
	text := fmt.Sprintf(`apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: %[1]ss.acme.io}
spec:
  group: acme.io
  scope: %[3]s
  names: {kind: %[2]s, plural: %[1]ss}
  versions:`, strings.ToLower(kind), kind, scope)
	for i, version := range versions {
		text += fmt.Sprintf(`
  - name: %[1]s
    served: true
    storage: %[2]t
    schema: {openAPIV3Schema: {type: object, properties: {spec: {type: object, properties: {%[1]s: {type: string}}}}}}`, version, i == 0)
	}
	return text
}

// withWebhook adds a conversion webhook, which nothing serves, to a definition.
const withWebhook = `
  conversion:
    strategy: Webhook
    webhook: {conversionReviewVersions: [v1], clientConfig: {url: "https://127.0.0.1:1/convert"}}`

func custom(kind, version, metadata string) string {
	return fmt.Sprintf("apiVersion: acme.io/%[1]s\nkind: %[2]s\nmetadata: {%[3]s}\nspec: {%[1]s: text}", version, kind, metadata)
}

// awaitCRDs waits until all CRDs are served.
func (f fixture) awaitCRDs() {
	f.t.Helper()
	f.kubectl("wait --for=condition=Established --timeout=2m crd --all")
}
