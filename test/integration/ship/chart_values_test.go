// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build unix

package ship_test

import (
	"fmt"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// TestOnAServer installs charts on a real API server, with Helm 3 or 4.
func TestOnAServer(t *testing.T) {
	t.Parallel()
	// The manifests select pods with the label tier=web, outside kube-system and the operator's
	// namespace.
	chart := newPodWebhooksChart(t, func(o *object) {
		find(o.Object, "webhooks")[0]["objectSelector"] = fields{"matchLabels": fields{"tier": "web"}}
	})
	cluster := startSimulatedAKS(t)

	t.Run("selectors", func(t *testing.T) { testSelectorsOnServer(t, cluster, chart) })

	// A default that is carried over from the previous chart causes a warning if it contradicts the
	// new manifests. Set explicitly, the same value is an error.
	t.Run("reused defaults", func(t *testing.T) {
		const warning = "WARNING: metrics.secure is true, but that is ignored"
		cluster.install(t, chart) // Its default is metrics.secure=true.
		insecure := newChart(t, managerYAML(`image: "mesh:v2", args: [--metrics-secure=false]`))

		for range 2 { // The old default survives more than one upgrade.
			expect.Contains(t, "notes", cluster.upgrade(t, insecure, "--reuse-values"), warning)
		}
		wantMention(t, cluster.upgrade(t, insecure, "--reset-then-reuse-values"), warning, false)

		err := cluster.helm(t, "upgrade", insecure.dir(), "--reuse-values", "--set=metrics.secure=true")
		wantErrorWith(t, err, "cannot be true")
		harness.Must(t, cluster.helm(t, "upgrade", chart.dir(), "--reuse-values"))
	})

	t.Run("metrics that stay off", func(t *testing.T) {
		cluster.install(t, chart)
		metricsOff := newChart(t, managerYAML(`image: "mesh:v2", args: [--metrics-bind-address=0]`))
		for _, value := range []string{"true", "false", "null"} {
			t.Run(value, func(t *testing.T) {
				notes := cluster.upgrade(t, metricsOff, "--set=metrics.enabled="+value)

				wantWarning := value == "true"
				wantMention(t, notes, "WARNING: metrics.enabled is true, but that is ignored", wantWarning)
				wantMention(t, notes, "If you have set the value, remove it", wantWarning)
			})
		}
	})
}

// The webhooks deny every pod that they see, which shows what the selectors match. wantDenied
// defines the pods.
func testSelectorsOnServer(t *testing.T, cluster simulatedAKS, chart testChart) {
	cluster.install(t, chart)
	upgrades := []struct{ values, wantDenied string }{{
		wantDenied: "default/db default/web network/db network/web",
	}, {
		values:     "namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: network}}",
		wantDenied: "network/db network/web",
	}, {
		values:     "objectSelector: {matchLabels: {safe: true}}",
		wantDenied: "default/db network/db",
	}, {
		values:     "namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: operator}}",
		wantDenied: "", // The manifests exclude this namespace.
	}, {
		values:     "objectSelector: {matchExpressions: [{key: safe, operator: DoesNotExist}]}",
		wantDenied: "default/web network/web",
	}, {
		values:     "objectSelector: {matchLabels: {tier: other}}",
		wantDenied: "", // The manifests require tier=web.
	}, {
		values: `exemptNamespaces: [network], namespaceSelector: {matchExpressions: [
  {key: kubernetes.io/metadata.name, operator: In, values: [default, network, operator, kube-system]}]}`,
		wantDenied: "default/db default/web",
	}}
	for _, upgrade := range upgrades {
		file := writeValues(t, "webhook: {timeoutSeconds: 30, failurePolicy: Fail, "+upgrade.values+"}")

		harness.Must(t, cluster.helm(t, "upgrade", chart.dir(), "--values", file))

		cluster.wantDenied(t, upgrade.values, upgrade.wantDenied)
	}
}

// upgrade runs helm upgrade, which must succeed, and returns its output.
func (a simulatedAKS) upgrade(t *testing.T, chart testChart, flag string) string {
	t.Helper()
	out, err := helm(t,
		"upgrade", "mesh", chart.dir(), "--namespace=operator", "--kubeconfig", a.kubeconfig, flag)
	harness.Must(t, err)
	return out
}

// wantDenied submits three pods in four namespaces, until exactly those in want are denied.
func (a simulatedAKS) wantDenied(t *testing.T, values, want string) {
	t.Helper()
	pods := []metav1.ObjectMeta{
		{Name: "db", Labels: map[string]string{"tier": "web", "safe": "true"}},
		{Name: "other", Labels: map[string]string{"tier": "other", "safe": "true"}},
		{Name: "web", Labels: map[string]string{"tier": "web"}},
	}
	harness.Eventually(t, "the server obeys {"+values+"}", func() error {
		var denied []string
		for _, namespace := range []string{"default", "kube-system", "network", "operator"} {
			for _, meta := range pods {
				meta.Namespace = namespace
				isDenied, err := a.deniesPod(t.Context(), meta)
				if err != nil {
					return err
				}
				if isDenied {
					denied = append(denied, namespace+"/"+meta.Name)
				}
			}
		}

		if got := strings.Join(denied, " "); got != want {
			return fmt.Errorf("the webhooks deny %q, want %q", got, want)
		}
		return nil
	})
}

// YAML reads the tag 1.10 as 1.1, which is another image. The release must stay as it is.
func TestUnquotedTagChangesNothing(t *testing.T) {
	t.Parallel()
	chart := newChart(t, managerYAML(`image: "mesh:v1"`))
	cluster := startSimulatedAKS(t)
	cluster.install(t, chart)

	inFile := func(tag string) string { return "--values=" + writeValues(t, "manager: {image: {tag: "+tag+"}}") }

	for _, step := range []struct{ name, flag, wantImage, wantErr string }{
		{name: "1.10", flag: inFile("1.10"), wantImage: "mesh:v1", wantErr: "Quote it"},
		{name: "1.0", flag: inFile("1.0"), wantImage: "mesh:v1", wantErr: "Quote it"},
		{name: "2.0", flag: inFile("2.0"), wantImage: "mesh:v1", wantErr: "Quote it"},
		{name: "0123456", flag: inFile("0123456"), wantImage: "mesh:v1", wantErr: "Quote it"},
		{name: "in quotes", flag: inFile(`"1.10"`), wantImage: "mesh:1.10"},
		{name: "from --set", flag: "--set=manager.image.tag=20260101", wantImage: "mesh:20260101"},
		{name: "from --set, reused", flag: "--reset-then-reuse-values", wantImage: "mesh:20260101"},
	} {
		err := cluster.helm(t, "upgrade", chart.dir(), step.flag)
		if step.wantErr == "" {
			harness.Must(t, err)
		} else {
			wantErrorWith(t, err, step.wantErr)
		}

		var stored appsv1.Deployment
		harness.Must(t, cluster.client.Get(t.Context(), client.ObjectKey{Namespace: "operator", Name: "manager"}, &stored))
		expect.Equal(t, "image after the tag "+step.name, stored.Spec.Template.Spec.Containers[0].Image, step.wantImage)
	}
}
