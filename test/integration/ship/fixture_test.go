// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build unix

package ship_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/client"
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
	config := harness.Start(t, env)
	if harness.IsStock() {
		finalizeNamespaces(t, config)
	}
	kubeconfig := filepath.Join(dir, "kubeconfig")
	writeFile(t, kubeconfig, string(env.KubeConfig))
	return fixture{t: t, dir: dir, env: []string{"KUBECONFIG=" + kubeconfig, "MAKEFLAGS=", "KUBERC=off"}}
}

// finalizeNamespaces lets the deletion of a namespace finish until the test ends, because a stock
// server has no namespace controller. The tests delete only empty namespaces.
func finalizeNamespaces(t *testing.T, config *rest.Config) {
	c, err := client.New(config, client.Options{})
	harness.Must(t, err)

	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() {
		// The next round repeats whatever has failed.
		wait.UntilWithContext(t.Context(), func(ctx context.Context) {
			var namespaces corev1.NamespaceList
			_ = c.List(ctx, &namespaces)
			for _, terminating := range namespaces.Items {
				if terminating.DeletionTimestamp != nil {
					terminating.Spec.Finalizers = nil
					_ = c.SubResource("finalize").Update(ctx, &terminating)
				}
			}
		}, 500*time.Millisecond)
	})
}

// setKubectl changes the command at the end of the Makefile's recipes.
func (f fixture) setKubectl(command string) {
	f.t.Helper()
	makefile, err := os.ReadFile(filepath.Join(f.dir, "Makefile"))
	harness.Must(f.t, err)
	writeFile(f.t, filepath.Join(f.dir, "Makefile"), strings.ReplaceAll(string(makefile), " kubectl\n", " "+command+"\n"))
}

// wantImage checks the image of the operator in the namespace home.
func (f fixture) wantImage(when, want string) {
	f.t.Helper()
	got := f.kubectl("get deployment manager --namespace=home --output=jsonpath={.spec.template.spec.containers[0].image}")
	expect.Equal(f.t, "image "+when, got, want)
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

// deployment has the placeholder for IMG on a line of its own, as kustomize prints it.
func deployment(home string) string {
	return `apiVersion: apps/v1
kind: Deployment
metadata: {name: manager, namespace: ` + home + `}
spec:
  selector: {matchLabels: {a: b}}
  template:
    metadata: {labels: {a: b}}
    spec:
      serviceAccountName: manager
      containers:
      - name: manager
        image: controller:latest`
}

// webhooks returns a Mutating or Validating configuration that sends new ResourceQuotas to a
// missing Service in home.
func webhooks(kind, name, home string) string {
	return fmt.Sprintf(`apiVersion: admissionregistration.k8s.io/v1
kind: %sWebhookConfiguration
metadata: {name: %s}
webhooks:
- name: quotas.acme.io
  admissionReviewVersions: [v1]
  sideEffects: None
  clientConfig: {service: {name: webhooks, namespace: %s}}
  rules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [resourcequotas]}]`, kind, name, home)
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
