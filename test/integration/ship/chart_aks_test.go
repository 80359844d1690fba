// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build unix

package ship_test

import (
	"context"
	"encoding/base64"
	"encoding/pem"
	"fmt"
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
	"github.com/wherry-dev/wherry/internal/yamlstream"
	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/test/internal/harness"
	"github.com/wherry-dev/wherry/webhook/admission"
)

// The "admissions enforcer" of Azure Kubernetes Service (AKS) edits the selectors of webhooks,
// which conflicts with Helm's server-side apply. Upgrades must work if the chart opts out of that.
func TestAKS(t *testing.T) {
	t.Parallel()
	current := newPodWebhooksChart(t, func(*object) {})
	if isHelm3(t) {
		t.Skip("needs Helm 4: the helm in PATH does not use server-side apply")
	}
	cluster := startSimulatedAKS(t)
	const exempt = "--set=webhook.exemptNamespaces={network}"

	t.Run("a new project", func(t *testing.T) {
		cluster.install(t, current)
		harness.Must(t, cluster.helm(t, "upgrade", current.dir()))
		cluster.wantWebhooksCalledIn(t, "default", "network")

		harness.Must(t, cluster.helm(t, "upgrade", current.dir(), exempt))
		cluster.wantWebhooksCalledIn(t, "default")

		harness.Must(t, cluster.helm(t, "rollback", "1"))
		cluster.wantWebhooksCalledIn(t, "default", "network")
	})

	t.Run("selectors that AKS has edited", func(t *testing.T) {
		// An older project has neither the annotation that opts out nor the expressions for AKS.
		older := newPodWebhooksChart(t, func(o *object) {
			o.SetAnnotations(nil)
			for _, selector := range find(o.Object, "webhooks.namespaceSelector") {
				selector["matchExpressions"] = selector["matchExpressions"].([]any)[:1]
			}
		})
		cluster.install(t, older)
		wantErrorWith(t, cluster.helm(t, "upgrade", older.dir()), "conflict", "admissionsenforcer")

		// After one forced upgrade to the current chart, ordinary upgrades work.
		harness.Must(t, cluster.helm(t, "upgrade", current.dir(), "--force-conflicts"))
		harness.Must(t, cluster.helm(t, "upgrade", current.dir(), exempt))
		cluster.wantWebhooksCalledIn(t, "default")
	})

	t.Run("selectors only from values", func(t *testing.T) {
		plain := newPodWebhooksChart(t, func(o *object) {
			o.SetAnnotations(nil)
			delete(find(o.Object, "webhooks")[0], "namespaceSelector")
		})
		cluster.install(t, plain)
		harness.Must(t, cluster.helm(t, "upgrade", plain.dir()))

		// Values add the first selector, and opt out with a label.
		const label = `--set=commonLabels.admissions\.enforcer/disabled=true`
		harness.Must(t, cluster.helm(t, "upgrade", plain.dir(), exempt, label, "--force-conflicts"))

		harness.Must(t, cluster.helm(t, "upgrade", plain.dir(), exempt, label))
	})
}

// managerYAML returns a minimal Deployment that a real API server accepts. containerFields is
// added to its container.
func managerYAML(containerFields string) string {
	return `
apiVersion: apps/v1
kind: Deployment
metadata: {name: manager, namespace: mesh-system}
spec:
  selector: {matchLabels: {a: b}}
  template:
    metadata: {labels: {a: b}}
    spec: {containers: [{name: manager, ` + containerFields + `}]}`
}

// newPodWebhooksChart returns a chart with the webhook configurations that "wherry add webhook Pod"
// generates, each changed by editConfig. The webhooks deny every request. The command's tests check
// that pod-webhooks.yaml is up to date.
func newPodWebhooksChart(t *testing.T, editConfig func(*object)) testChart {
	t.Helper()
	deny := func(context.Context, admission.Request) admission.Response {
		return admission.Denied("checked")
	}
	server := httptest.NewTLSServer(&admission.Webhook{Handler: admission.HandlerFunc(deny)})
	t.Cleanup(server.Close)
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})

	objects, err := yamlstream.Decode[object]([]byte(readTestdata(t, "pod-webhooks.yaml")))
	harness.Must(t, err)

	all := []string{managerYAML(`image: "mesh:v1"`)}
	for _, o := range objects {
		if hooks := find(o.Object, "webhooks"); hooks != nil {
			hooks[0]["clientConfig"] = fields{"url": server.URL, "caBundle": base64.StdEncoding.EncodeToString(ca)}
			editConfig(o)
			all = append(all, show(o.Object))
		}
	}
	return newChart(t, all...)
}

// aksNamespaces maps the namespaces of a simulatedAKS to their labels.
var aksNamespaces = map[string]map[string]string{
	"default": nil, "kube-system": nil, "network": nil, "operator": nil,
	"add-on": {"kubernetes.azure.com/managedby": "aks"}, "internal": {"control-plane": "true"},
}

// simulatedAKS is a real API server, for which the test acts as the admissions enforcer.
type simulatedAKS struct {
	client     client.Client
	kubeconfig string
}

func startSimulatedAKS(t *testing.T) simulatedAKS {
	env := &envtest.Environment{UseExistingCluster: new(false)}
	c, err := client.New(harness.Start(t, env), client.Options{})
	harness.Must(t, err)
	for name, labels := range aksNamespaces {
		namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: labels}}
		harness.Must(t, client.IgnoreAlreadyExists(c.Create(t.Context(), namespace)))
	}

	kubeconfig := filepath.Join(t.TempDir(), "kubeconfig")
	harness.Must(t, os.WriteFile(kubeconfig, env.KubeConfig, 0o600))
	return simulatedAKS{client: c, kubeconfig: kubeconfig}
}

// install replaces the release with a new one.
func (a simulatedAKS) install(t *testing.T, chart testChart) {
	t.Helper()
	harness.Must(t, a.helm(t, "uninstall", "--ignore-not-found"))
	harness.Must(t, a.helm(t, "install", chart.dir()))
}

// helm runs a command for the release, and then the enforcer.
func (a simulatedAKS) helm(t *testing.T, command string, args ...string) error {
	t.Helper()
	defer a.enforce(t)
	args = append([]string{command, "mesh", "--namespace=operator", "--kubeconfig", a.kubeconfig}, args...)
	_, err := helm(t, args...)
	return err
}

// enforce edits each webhook's selector as AKS does, unless its configuration opts out.
func (a simulatedAKS) enforce(t *testing.T) {
	const optOut = "admissions.enforcer/disabled"
	for _, kind := range []string{"MutatingWebhookConfigurationList", "ValidatingWebhookConfigurationList"} {
		list := &unstructured.UnstructuredList{}
		list.SetAPIVersion("admissionregistration.k8s.io/v1")
		list.SetKind(kind)
		harness.Must(t, a.client.List(t.Context(), list))
		for _, o := range list.Items {
			if o.GetAnnotations()[optOut] == "true" || o.GetLabels()[optOut] == "true" {
				continue
			}
			for _, selector := range find(o.Object, "webhooks.namespaceSelector") {
				// AKS promises no order, so this is the reverse of that in pod-webhooks.yaml.
				appendNotIn(selector, "kubernetes.azure.com/managedby", "aks")
				appendNotIn(selector, "control-plane", "true")
			}
			harness.Must(t, a.client.Update(t.Context(), &o, client.FieldOwner("admissionsenforcer")))
		}
	}
}

// appendNotIn adds a NotIn expression at the end of a selector, or moves it there.
func appendNotIn(selector fields, key, value string) {
	notIn := fields{"key": key, "operator": "NotIn", "values": []any{value}}
	expressions, _ := selector["matchExpressions"].([]any)
	others := slices.DeleteFunc(expressions, func(e any) bool { return show(e) == show(notIn) })
	selector["matchExpressions"] = append(others, notIn)
}

// deniesPod creates a pod in a dry run, and reports whether the webhooks denied it.
func (a simulatedAKS) deniesPod(ctx context.Context, meta metav1.ObjectMeta) (bool, error) {
	pod := &corev1.Pod{
		ObjectMeta: *meta.DeepCopy(),
		Spec:       corev1.PodSpec{Containers: []corev1.Container{{Name: "app", Image: "app"}}},
	}
	err := a.client.Create(ctx, pod, client.DryRunAll)
	if err != nil && strings.Contains(err.Error(), "denied the request: checked") {
		return true, nil
	}
	return false, err
}

// wantWebhooksCalledIn waits until the webhooks see pods in exactly these namespaces.
func (a simulatedAKS) wantWebhooksCalledIn(t *testing.T, want ...string) {
	t.Helper()
	harness.Eventually(t, "the selectors are in force", func() error {
		for namespace := range aksNamespaces {
			denied, err := a.deniesPod(t.Context(), metav1.ObjectMeta{Namespace: namespace, Name: "app"})
			if err != nil {
				return err
			}
			if denied != slices.Contains(want, namespace) {
				return fmt.Errorf("pod in %s denied: %t, want denials in exactly %v", namespace, denied, want)
			}
		}
		return nil
	})
}
