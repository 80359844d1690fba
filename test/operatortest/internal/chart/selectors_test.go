// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package chart

import (
	"context"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"io"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/test/internal/harness"
	"github.com/wherry-dev/wherry/webhook/admission"
)

func TestExemptNamespaces(t *testing.T) {
	t.Parallel()
	const hooks = "ValidatingWebhookConfiguration backup-validation"
	p := newProject(t, manifests(t, "operator"), manifests(t, "webhooks"))
	r := p.render(t, "{watchNamespaces: [a], webhook: {exemptNamespaces: [b, 20260101, b]}}")
	r.want(t, hooks, "webhooks.namespaceSelector", `matchExpressions:
- {key: kubernetes.io/metadata.name, operator: NotIn, values: [kube-system, "no"]}
- {key: kubernetes.io/metadata.name, operator: In, values: [a]}
- {key: kubernetes.io/metadata.name, operator: NotIn, values: [b, "20260101"]}`)
	for values, want := range map[string]int{"null": 1, "{exemptNamespaces: null}": 1, "{exemptNamespaces: [b]}": 3} {
		if got := find(p.render(t, "webhook: "+values)[hooks].Object, "webhooks.namespaceSelector.matchExpressions"); len(got) != want {
			t.Errorf("%s: got the expressions %v, want %d", values, got, want)
		}
	}
	for value, want := range map[string]string{"a": "must be a list", "{kube-*}": "not a valid", "{}": "=null", "{true}": "boolean"} {
		_, err := p.try(t, "", "--set", "webhook.exemptNamespaces="+value)
		wantError(t, err, "webhook.exemptNamespaces", want)
	}
}

// TestAKS runs Helm against a real server, and edits the selectors after each command as AKS does.
func TestAKS(t *testing.T) {
	t.Parallel()
	current := podWebhooksProject(t, func(*object) {})
	version, err := helm(t.Context(), io.Discard, "version", "--short")
	must(t, err)
	if strings.HasPrefix(string(version), "v3.") {
		t.Skip("needs Helm 4: the helm in PATH does not use server-side apply")
	}
	cluster := startAKS(t)
	const exempt = "--set=webhook.exemptNamespaces={network}"

	t.Run("a new project", func(t *testing.T) {
		cluster.install(t, current)
		must(t, cluster.helm(t, "upgrade", current.chart()))
		cluster.wantChecked(t, "default", "network")
		must(t, cluster.helm(t, "upgrade", current.chart(), exempt))
		cluster.wantChecked(t, "default")
		must(t, cluster.helm(t, "rollback", "1"))
		cluster.wantChecked(t, "default", "network")
	})

	t.Run("selectors that AKS has edited", func(t *testing.T) {
		older := podWebhooksProject(t, func(o *object) {
			o.SetAnnotations(nil)
			for _, selector := range find(o.Object, "webhooks.namespaceSelector") {
				selector["matchExpressions"] = selector["matchExpressions"].([]any)[:1]
			}
		})
		cluster.install(t, older)
		wantError(t, cluster.helm(t, "upgrade", older.chart()), "conflict", "admissionsenforcer")
		must(t, cluster.helm(t, "upgrade", current.chart(), "--force-conflicts"))
		must(t, cluster.helm(t, "upgrade", current.chart(), exempt))
		cluster.wantChecked(t, "default")
	})

	t.Run("selectors only from values", func(t *testing.T) {
		plain := podWebhooksProject(t, func(o *object) {
			o.SetAnnotations(nil)
			delete(find(o.Object, "webhooks")[0], "namespaceSelector")
		})
		cluster.install(t, plain)
		must(t, cluster.helm(t, "upgrade", plain.chart()))
		const label = `--set=commonLabels.admissions\.enforcer/disabled=true`
		must(t, cluster.helm(t, "upgrade", plain.chart(), exempt, label, "--force-conflicts"))
		must(t, cluster.helm(t, "upgrade", plain.chart(), exempt, label))
	})
}

// podWebhooksProject returns a project with the configurations of wherry add webhook Pod, after an
// edit. Their webhooks deny everything. The command's tests check that the file is up to date.
func podWebhooksProject(t *testing.T, edit func(*object)) project {
	t.Helper()
	deny := func(context.Context, admission.Request) admission.Response { return admission.Denied("checked") }
	server := httptest.NewTLSServer(&admission.Webhook{Handler: admission.HandlerFunc(deny)})
	t.Cleanup(server.Close)
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	objects, err := parse([]byte(manifests(t, "pod-webhooks")))
	must(t, err)
	all := []string{`{apiVersion: apps/v1, kind: Deployment, metadata: {name: manager, namespace: mesh-system}, spec: {
  selector: {matchLabels: {a: b}}, template: {metadata: {labels: {a: b}}, spec: {containers: [{name: manager, image: "mesh:v1"}]}}}}`}
	for _, o := range objects {
		if hooks := find(o.Object, "webhooks"); hooks != nil {
			hooks[0]["clientConfig"] = fields{"url": server.URL, "caBundle": base64.StdEncoding.EncodeToString(ca)}
			edit(o)
			all = append(all, show(o.Object))
		}
	}
	return newProject(t, all...)
}

// aksNamespaces has the labels of the namespaces in an aks.
var aksNamespaces = map[string]map[string]string{
	"default": nil, "kube-system": nil, "network": nil, "operator": nil,
	"add-on": {"kubernetes.azure.com/managedby": "aks"}, "internal": {"control-plane": "true"},
}

// aks is a real API server, for which the test plays the admissions enforcer.
type aks struct {
	client     client.Client
	kubeconfig string
}

func startAKS(t *testing.T) aks {
	env := &envtest.Environment{UseExistingCluster: new(false)}
	c, err := client.New(harness.Start(t, env), client.Options{})
	must(t, err)
	for name, labels := range aksNamespaces {
		must(t, client.IgnoreAlreadyExists(c.Create(t.Context(), &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: labels}})))
	}
	kubeconfig := filepath.Join(t.TempDir(), "kubeconfig")
	must(t, os.WriteFile(kubeconfig, env.KubeConfig, 0o600))
	return aks{c, kubeconfig}
}

// install replaces the release with a new one.
func (a aks) install(t *testing.T, p project) {
	t.Helper()
	must(t, a.helm(t, "uninstall", "--ignore-not-found"))
	must(t, a.helm(t, "install", p.chart()))
}

// helm runs a command for the release, and then the enforcer.
func (a aks) helm(t *testing.T, command string, args ...string) error {
	t.Helper()
	defer a.enforce(t)
	args = append([]string{command, "mesh", "--namespace=operator", "--kubeconfig", a.kubeconfig}, args...)
	_, err := helm(t.Context(), io.Discard, args...)
	return err
}

// enforce appends the expressions of AKS to each selector, unless its configuration opts out. AKS
// does not promise an order, so this uses another one than the markers have.
func (a aks) enforce(t *testing.T) {
	const optOut = "admissions.enforcer/disabled"
	for _, kind := range []string{"MutatingWebhookConfigurationList", "ValidatingWebhookConfigurationList"} {
		list := &unstructured.UnstructuredList{Object: fields{"apiVersion": "admissionregistration.k8s.io/v1", "kind": kind}}
		must(t, a.client.List(t.Context(), list))
		for _, o := range list.Items {
			if o.GetAnnotations()[optOut] == "true" || o.GetLabels()[optOut] == "true" {
				continue
			}
			for _, selector := range find(o.Object, "webhooks.namespaceSelector") {
				expressions, _ := selector["matchExpressions"].([]any)
				for _, label := range [][2]string{{"kubernetes.azure.com/managedby", "aks"}, {"control-plane", "true"}} {
					added := fields{"key": label[0], "operator": "NotIn", "values": []any{label[1]}}
					expressions = append(slices.DeleteFunc(expressions, func(e any) bool { return show(e) == show(added) }), added)
				}
				selector["matchExpressions"] = expressions
			}
			must(t, a.client.Update(t.Context(), &o, client.FieldOwner("admissionsenforcer")))
		}
	}
}

// wantChecked waits until the server calls the webhooks for pods in exactly these namespaces.
func (a aks) wantChecked(t *testing.T, want ...string) {
	t.Helper()
	harness.Eventually(t, "the selectors are in force", func() error {
		for namespace := range aksNamespaces {
			err := a.client.Create(t.Context(), &corev1.Pod{
				ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "app"},
				Spec:       corev1.PodSpec{Containers: []corev1.Container{{Name: "app", Image: "app"}}},
			}, client.DryRunAll)
			if err != nil && !strings.Contains(err.Error(), "denied the request: checked") {
				return err
			}
			if (err != nil) != slices.Contains(want, namespace) {
				return fmt.Errorf("a pod in %s got %v, want denials in exactly %v", namespace, err, want)
			}
		}
		return nil
	})
}
