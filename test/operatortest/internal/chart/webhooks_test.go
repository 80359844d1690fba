// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package chart

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

func TestWebhookValues(t *testing.T) {
	t.Parallel()
	const hooks, converted = "ValidatingWebhookConfiguration backup-validation", crdKind + " restores.acme.io"
	p := newProject(t, manifests(t, "operator"), manifests(t, "webhooks",
		"  namespaceSelector:", "  timeoutSeconds: 10\n  objectSelector: {matchLabels: {tier: web}}\n  namespaceSelector:"))
	plain := p.render(t, "")

	r := p.render(t, `
watchNamespaces: [a]
webhook:
  exemptNamespaces: [b]
  timeoutSeconds: 30
  failurePolicy: Ignore
  namespaceSelector: {matchExpressions: [{key: c, operator: NotIn, values: [20260101, true, ""]}, {key: d, operator: Exists, values: []}]}
  objectSelector: {matchLabels: {tier: db, count: 0, safe: false, empty: "", removed: null}}`)
	r.want(t, hooks, "webhooks", `
timeoutSeconds: 30
failurePolicy: Ignore
namespaceSelector:
  matchExpressions:
  - {key: kubernetes.io/metadata.name, operator: NotIn, values: [kube-system, "no"]}
  - {key: kubernetes.io/metadata.name, operator: In, values: [a]}
  - {key: kubernetes.io/metadata.name, operator: NotIn, values: [b]}
  - {key: c, operator: NotIn, values: ["20260101", "true", ""]}
  - {key: d, operator: Exists}
objectSelector:
  matchLabels: {tier: web}
  matchExpressions:
  - {key: count, operator: In, values: ["0"]}
  - {key: empty, operator: In, values: [""]}
  - {key: safe, operator: In, values: ["false"]}
  - {key: tier, operator: In, values: [db]}`)
	r.want(t, converted, "", "spec: "+show(plain[converted].Object["spec"]))
	p.render(t, "", "--set-string=webhook.timeoutSeconds=1").want(t, hooks, "webhooks", "timeoutSeconds: 1")

	for _, values := range []string{
		"null",
		"{timeoutSeconds: null, failurePolicy: '', namespaceSelector: {}, objectSelector: null}",
		"{namespaceSelector: {matchLabels: {}, matchExpressions: []}, objectSelector: {matchLabels: {tier: null}, matchExpressions: null}}",
	} {
		p.render(t, "webhook: "+values).want(t, hooks, "", "webhooks: "+show(plain[hooks].Object["webhooks"]))
	}
}

func TestBadWebhookAndPrometheusValues(t *testing.T) {
	t.Parallel()
	p := newProject(t, manifests(t, "operator"), manifests(t, "webhooks"))
	for _, value := range []string{
		"timeoutSeconds: 0", "timeoutSeconds: 31", "timeoutSeconds: '31'", "timeoutSeconds: 1.5", "timeoutSeconds: 5s",
		"failurePolicy: ignore", "failurePolicy: false",
		"namespaceSelector: a=b", "namespaceSelector: {team: a}", "objectSelector: {matchLabel: {a: b}}",
		"objectSelector: {matchLabels: [a]}", "objectSelector: {matchLabels: {a: {b: c}}}",
		"objectSelector: {matchLabels: {a: b c}}",
		"objectSelector: {matchExpressions: {key: a, operator: Exists}}",
		"objectSelector: {matchExpressions: [{operator: Exists}]}",
		"objectSelector: {matchExpressions: [{key: a, operator: Equals}]}",
		"objectSelector: {matchExpressions: [{key: a, operator: In}]}",
		"objectSelector: {matchExpressions: [{key: a, operator: NotIn, values: []}]}",
		"objectSelector: {matchExpressions: [{key: a, operator: Exists, values: [b]}]}",
	} {
		_, err := p.try(t, "webhook: {"+value+"}")
		name, _, _ := strings.Cut(value, ":")
		wantError(t, err, "schema", name)
	}

	_, err := p.try(t, "webhook: {objectSelector: {matchLabels: {a b: c}}}")
	wantError(t, err, "schema", "a b")

	for _, value := range []string{"Token", "other/token", "{name: token}"} {
		_, err := p.try(t, "prometheus: {tokenSecret: "+value+"}")
		wantError(t, err, "schema", "tokenSecret")
	}
}

func TestChartWithoutAdmissionWebhooks(t *testing.T) {
	t.Parallel()
	_, conversionOnly, _ := strings.Cut(manifests(t, "webhooks"), "\n---\n")
	p := newProject(t, manifests(t, "operator"), conversionOnly)
	for name, value := range map[string]string{
		"timeoutSeconds":    "5",
		"failurePolicy":     "Fail",
		"namespaceSelector": "{matchLabels: {a: b}}",
		"objectSelector":    "{matchLabels: {a: b}}",
	} {
		if strings.Contains(p.file(t, "values.yaml"), name) || strings.Contains(p.file(t, "README.md"), "webhook."+name) {
			t.Errorf("webhook.%s is documented", name)
		}
		_, err := p.try(t, fmt.Sprintf("webhook: {%s: %s}", name, value))
		wantError(t, err, "webhook."+name, "no admission webhooks")
	}

	// --reuse-values carries over the defaults of a release that had such webhooks.
	p.render(t, newProject(t, manifests(t, "operator"), manifests(t, "webhooks")).file(t, "values.yaml"))
}

func TestTokenSecret(t *testing.T) {
	t.Parallel()
	const (
		values     = "prometheus: {enabled: true, tokenSecret: 123}"
		fromSecret = "{bearerTokenFile: null, authorization: {type: Bearer, credentials: {name: '123', key: token}}}"
		own        = `{apiVersion: monitoring.coreos.com/v1, kind: ServiceMonitor, metadata: {name: own, namespace: backup-system},
  spec: {endpoints: [{port: https, %s}]}}`
	)
	operator := manifests(t, "operator")
	p := newProject(t, operator)
	p.render(t, values).want(t, monitor, "spec.endpoints", fromSecret)
	p.render(t, values, "--set=metrics.secure=false").want(t, monitor, "spec.endpoints", "{bearerTokenFile: null, authorization: null}")
	p.render(t, values, "--set=prometheus.enabled=false").wantNone(t, "ServiceMonitor")
	p.render(t, "prometheus: {enabled: true}").want(t, monitor, "spec.endpoints",
		"{bearerTokenFile: /var/run/secrets/kubernetes.io/serviceaccount/token, authorization: null}")

	p = newProject(t, operator, fmt.Sprintf(own, "bearerTokenFile: /token"))
	p.render(t, values).want(t, "ServiceMonitor no/own", "spec.endpoints", fromSecret)

	_, err := newProject(t, operator, fmt.Sprintf(own, "basicAuth: {}")).try(t, values)
	wantError(t, err, "Remove the value prometheus.tokenSecret")
}

// TestOnAServer installs charts on a real API server, with Helm 3 or 4.
func TestOnAServer(t *testing.T) {
	t.Parallel()
	// The manifests select pods with the label tier=web, outside kube-system and the operator's namespace.
	p := podWebhooksProject(t, func(o *object) {
		find(o.Object, "webhooks")[0]["objectSelector"] = fields{"matchLabels": fields{"tier": "web"}}
	})
	cluster := startAKS(t)

	t.Run("selectors", func(t *testing.T) {
		cluster.install(t, p)
		const name = "kubernetes.io/metadata.name"
		for _, c := range []struct{ values, want string }{
			{"", "default/db default/web network/db network/web"},
			{"namespaceSelector: {matchLabels: {" + name + ": network}}", "network/db network/web"},
			{"objectSelector: {matchLabels: {safe: true}}", "default/db network/db"},
			{"namespaceSelector: {matchLabels: {" + name + ": operator}}", ""},
			{"objectSelector: {matchExpressions: [{key: safe, operator: DoesNotExist}]}", "default/web network/web"},
			{"objectSelector: {matchLabels: {tier: other}}", ""},
			{"exemptNamespaces: [network], namespaceSelector: {matchExpressions: [{key: " + name +
				", operator: In, values: [default, network, operator, kube-system]}]}", "default/db default/web"},
		} {
			file := filepath.Join(t.TempDir(), "values.yaml")
			must(t, os.WriteFile(file, []byte("webhook: {timeoutSeconds: 30, failurePolicy: Fail, "+c.values+"}"), 0o600))
			must(t, cluster.helm(t, "upgrade", p.chart(), "--values", file))
			cluster.wantDenied(t, c.values, c.want)
		}
	})

	t.Run("reused defaults", func(t *testing.T) {
		// Like each chart of 0.13.0, this one has the default metrics.secure=true.
		cluster.install(t, p)
		insecure := operatorWithFlag(t, "--metrics-secure=false")
		for _, c := range []struct {
			flag string
			warn bool
		}{{"--reuse-values", true}, {"--reuse-values", true}, {"--reset-then-reuse-values", false}} {
			out, err := helm(t.Context(), io.Discard,
				"upgrade", "mesh", insecure.chart(), "--namespace=operator", "--kubeconfig", cluster.kubeconfig, c.flag)
			must(t, err)
			if got := strings.Contains(string(out), "WARNING: metrics.secure is true, but that is ignored"); got != c.warn {
				t.Errorf("with %s, the notes warn: %t, want %t:\n%s", c.flag, got, c.warn, out)
			}
		}

		wantError(t, cluster.helm(t, "upgrade", insecure.chart(), "--reuse-values", "--set=metrics.secure=true"), "cannot be true")
		must(t, cluster.helm(t, "upgrade", p.chart(), "--reuse-values"))
	})

	t.Run("metrics that stay off", func(t *testing.T) {
		cluster.install(t, p)
		off := operatorWithFlag(t, "--metrics-bind-address=0")
		for _, value := range []string{"true", "false", "null"} {
			out, err := helm(t.Context(), io.Discard,
				"upgrade", "mesh", off.chart(), "--namespace=operator", "--kubeconfig", cluster.kubeconfig, "--set=metrics.enabled="+value)
			must(t, err)
			for _, part := range []string{"WARNING: metrics.enabled is true, but that is ignored", "If you have set the value, remove it"} {
				if got, want := strings.Contains(string(out), part), value == "true"; got != want {
					t.Errorf("with metrics.enabled=%s, the notes have %q: %t, want %t:\n%s", value, part, got, want, out)
				}
			}
		}
	})
}

// operatorWithFlag returns a project with only a Deployment, which a real API server accepts.
func operatorWithFlag(t *testing.T, flag string) project {
	t.Helper()
	return newProject(t, `{apiVersion: apps/v1, kind: Deployment, metadata: {name: manager, namespace: mesh-system}, spec: {
  selector: {matchLabels: {a: b}},
  template: {metadata: {labels: {a: b}}, spec: {containers: [{name: manager, image: "mesh:v2", args: [`+flag+`]}]}}}}`)
}

// wantDenied waits until the webhooks deny exactly the listed ones of three pods in four namespaces.
func (a aks) wantDenied(t *testing.T, values, want string) {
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
				spec := corev1.PodSpec{Containers: []corev1.Container{{Name: "app", Image: "app"}}}
				err := a.client.Create(t.Context(), &corev1.Pod{ObjectMeta: *meta.DeepCopy(), Spec: spec}, client.DryRunAll)
				if err != nil && !strings.Contains(err.Error(), "denied the request: checked") {
					return err
				}
				if err != nil {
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
