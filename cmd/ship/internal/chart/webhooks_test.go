// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package chart

import (
	"fmt"
	"strings"
	"testing"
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
