// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package chart

import (
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
)

// webhook.exemptNamespaces adds a NotIn expression to the namespace selector of each webhook.
func TestExemptNamespaces(t *testing.T) {
	t.Parallel()
	chart := newChart(t, operatorYAML(t), webhooksYAML(t))

	// The first expression is from the manifests, and "no" is the namespace of the release.
	release := chart.render(t, "{watchNamespaces: [a], webhook: {exemptNamespaces: [b, 20260101, b]}}")
	release.wantFields(t, webhookConfig, "webhooks.namespaceSelector", `matchExpressions:
- {key: kubernetes.io/metadata.name, operator: NotIn, values: [kube-system, "no"]}
- {key: kubernetes.io/metadata.name, operator: In, values: [a]}
- {key: kubernetes.io/metadata.name, operator: NotIn, values: [b, "20260101"]}`)

	expressionsByValues := map[string]int{
		"webhook: null":                     1,
		"webhook: {exemptNamespaces: null}": 1,
		"webhook: {exemptNamespaces: [b]}":  3, // Each of the two webhooks gets one more.
	}
	for values, want := range expressionsByValues {
		config := chart.render(t, values)[webhookConfig]
		expressions := find(config.Object, "webhooks.namespaceSelector.matchExpressions")
		expect.Equal(t, "expressions with "+values, len(expressions), want)
	}

	errorByValue := map[string]string{
		"a":        "must be a list",
		"{kube-*}": "not a valid",
		"{}":       "=null", // The error says how to clear the list.
		"{true}":   "boolean",
	}
	for value, want := range errorByValue {
		_, err := chart.tryRender(t, noValues, "--set", "webhook.exemptNamespaces="+value)
		wantErrorWith(t, err, "webhook.exemptNamespaces", want)
	}
}
