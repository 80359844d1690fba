// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package chart

import (
	"fmt"
	"io"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// These tests generate a chart from the manifests in testdata, and render it with Helm into a
// namespace called "no", which YAML reads as false if the chart forgets to quote it. Rendered
// objects are identified as "Kind namespace/name".

// Values replace the timeout and failure policy of admission webhooks. They can only narrow the
// selectors: their labels and expressions are appended to those of the manifests.
func TestWebhookValues(t *testing.T) {
	t.Parallel()
	withTimeoutAndSelector := edit{
		from: "  namespaceSelector:",
		to:   "  timeoutSeconds: 10\n  objectSelector: {matchLabels: {tier: web}}\n  namespaceSelector:",
	}
	chart := newChart(t, operatorYAML(t), webhooksYAML(t, withTimeoutAndSelector))
	defaults := chart.render(t, noValues)

	release := chart.render(t, `
watchNamespaces: [a]
webhook:
  exemptNamespaces: [b]
  timeoutSeconds: 30
  failurePolicy: Ignore
  namespaceSelector:
    matchExpressions:
    - {key: c, operator: NotIn, values: [20260101, true, ""]}
    - {key: d, operator: Exists, values: []}
  objectSelector: {matchLabels: {tier: db, count: 0, safe: false, empty: "", removed: null}}`)

	release.wantFields(t, webhookConfig, "webhooks", `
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

	// The conversion webhook is not affected.
	const convertedCRD = "CustomResourceDefinition restores.acme.io"
	release.wantFields(t, convertedCRD, topLevel, "spec: "+show(defaults[convertedCRD].Object["spec"]))

	// A timeout that is given as a string becomes a number.
	release = chart.render(t, noValues, "--set-string=webhook.timeoutSeconds=1")
	release.wantFields(t, webhookConfig, "webhooks", "timeoutSeconds: 1")

	// Empty values change nothing.
	defaultWebhooks := show(defaults[webhookConfig].Object["webhooks"])
	for _, values := range []string{
		"null",
		"{timeoutSeconds: null, failurePolicy: '', namespaceSelector: {}, objectSelector: null}",
		"{namespaceSelector: {matchLabels: {}, matchExpressions: []}, " +
			"objectSelector: {matchLabels: {tier: null}, matchExpressions: null}}",
	} {
		release = chart.render(t, "webhook: "+values)
		release.wantFields(t, webhookConfig, topLevel, "webhooks: "+defaultWebhooks)
	}
}

// The schema rejects invalid values, and the error names the field.
func TestBadWebhookAndPrometheusValues(t *testing.T) {
	t.Parallel()
	chart := newChart(t, operatorYAML(t), webhooksYAML(t))
	for _, value := range []string{
		// The timeout is a whole number from 1 to 30.
		"timeoutSeconds: 0", "timeoutSeconds: 31", "timeoutSeconds: '31'",
		"timeoutSeconds: 1.5", "timeoutSeconds: 5s",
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
		_, err := chart.tryRender(t, "webhook: {"+value+"}")
		name, _, _ := strings.Cut(value, ":")
		wantErrorWith(t, err, "schema", name)
	}

	_, err := chart.tryRender(t, "webhook: {objectSelector: {matchLabels: {a b: c}}}")
	wantErrorWith(t, err, "schema", "a b")

	for _, value := range []string{"Token", "other/token", "{name: token}"} {
		_, err := chart.tryRender(t, "prometheus: {tokenSecret: "+value+"}")
		wantErrorWith(t, err, "schema", "tokenSecret")
	}
}

// Without admission webhooks, their values are neither documented nor accepted.
func TestChartWithoutAdmissionWebhooks(t *testing.T) {
	t.Parallel()
	// Drop the first document, which is the ValidatingWebhookConfiguration.
	_, conversionOnly, _ := strings.Cut(webhooksYAML(t), "\n---\n")
	chart := newChart(t, operatorYAML(t), conversionOnly)
	for name, value := range map[string]string{
		"timeoutSeconds":    "5",
		"failurePolicy":     "Fail",
		"namespaceSelector": "{matchLabels: {a: b}}",
		"objectSelector":    "{matchLabels: {a: b}}",
	} {
		wantMention(t, chart.readFile(t, "values.yaml"), name, false)
		wantMention(t, chart.readFile(t, "README.md"), "webhook."+name, false)

		_, err := chart.tryRender(t, fmt.Sprintf("webhook: {%s: %s}", name, value))
		wantErrorWith(t, err, "webhook."+name, "no admission webhooks")
	}

	// --reuse-values carries over the defaults of a release that had such webhooks.
	previous := newChart(t, operatorYAML(t), webhooksYAML(t))
	chart.wantAccepted(t, previous.readFile(t, "values.yaml"))
}

// prometheus.tokenSecret makes the ServiceMonitor read its token from a Secret instead of a file.
func TestTokenSecret(t *testing.T) {
	t.Parallel()
	const (
		values     = "prometheus: {enabled: true, tokenSecret: 123}"
		fromSecret = "{bearerTokenFile: null, authorization: {type: Bearer, credentials: {name: '123', key: token}}}"
		fromFile   = "{bearerTokenFile: /var/run/secrets/kubernetes.io/serviceaccount/token, authorization: null}"
		noToken    = "{bearerTokenFile: null, authorization: null}"
	)
	chart := newChart(t, operatorYAML(t))

	chart.render(t, values).wantFields(t, monitor, "spec.endpoints", fromSecret)
	chart.render(t, values, "--set=metrics.secure=false").wantFields(t, monitor, "spec.endpoints", noToken)
	chart.render(t, values, "--set=prometheus.enabled=false").wantNoObjects(t, "ServiceMonitor")
	chart.render(t, "prometheus: {enabled: true}").wantFields(t, monitor, "spec.endpoints", fromFile)

	// The value also applies to a monitor from the manifests, unless that uses other credentials.
	monitorWith := func(credentials string) string {
		return `{apiVersion: monitoring.coreos.com/v1, kind: ServiceMonitor,
  metadata: {name: own, namespace: backup-system}, spec: {endpoints: [{port: https, ` + credentials + `}]}}`
	}
	chart = newChart(t, operatorYAML(t), monitorWith("bearerTokenFile: /token"))
	chart.render(t, values).wantFields(t, "ServiceMonitor no/own", "spec.endpoints", fromSecret)

	chart = newChart(t, operatorYAML(t), monitorWith("basicAuth: {}"))
	_, err := chart.tryRender(t, values)
	wantErrorWith(t, err, "Remove the value prometheus.tokenSecret")
}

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
	out, err := helm(t.Context(), io.Discard,
		"upgrade", "mesh", chart.dir(), "--namespace=operator", "--kubeconfig", a.kubeconfig, flag)
	harness.Must(t, err)
	return string(out)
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
