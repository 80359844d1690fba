// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package chart

import (
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
)

// The metrics' Service is the one that selects the operator's pods at their metrics port, whatever
// its name is.
func TestMetricsServiceIsFoundBySelectorAndPort(t *testing.T) {
	t.Parallel()
	const others = `
apiVersion: v1
kind: Service
metadata: {name: db-metrics-service, namespace: backup-system, labels: {app: db}}
spec: {selector: {app: db}, ports: [{name: db, port: 8443}]}
---
apiVersion: v1
kind: Service
metadata: {name: health-metrics-service, namespace: backup-system, labels: {app: health}}
spec: {selector: {app: backup}, ports: [{name: health, port: 8443, targetPort: health}]}`
	renamed := edit{from: "backup-metrics-service", to: "telemetry"}
	withPorts := func(ports string) edit {
		return edit{from: "[{name: https, port: 8443, targetPort: https}]", to: ports}
	}

	tests := map[string]struct {
		edits        []edit
		wantEndpoint string
		wantToStay   bool // with metrics.enabled=false
	}{
		"named target":  {wantEndpoint: "port: https"},
		"number":        {edits: []edit{withPorts("[{name: m, port: 443, targetPort: 8443}]")}, wantEndpoint: "port: m"},
		"unnamed port":  {edits: []edit{withPorts("[{port: 8443}]")}, wantEndpoint: "{port: null, targetPort: 8443}"},
		"behind proxy":  {edits: []edit{{from: "address=:8443", to: "address=127.0.0.1:8080"}}, wantEndpoint: "port: https"},
		"further ports": {edits: []edit{withPorts("[{name: a, port: 1}, {name: m, port: 8443}]")}, wantEndpoint: "port: m", wantToStay: true},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			chart := newChart(t, others, operatorYAML(t, append(tc.edits, renamed)...))

			release := chart.render(t, "prometheus: {enabled: true}")
			release.wantFields(t, monitor, "spec.selector.matchLabels", "app: backup")
			release.wantFields(t, monitor, "spec.endpoints", tc.wantEndpoint)

			release = chart.render(t, "metrics: {enabled: false}")
			expect.Equal(t, "the operator's Service stays", release["Service no/telemetry"] != nil, tc.wantToStay)
			expect.Equal(t, "the database's Service stays", release["Service no/db-metrics-service"] != nil, true)
			expect.Equal(t, "the probes' Service stays", release["Service no/health-metrics-service"] != nil, true)
		})
	}
}

// A webhook's port may be named https too, but disabling the metrics must not remove its Service.
func TestChartWithoutMetricsService(t *testing.T) {
	t.Parallel()
	const webhook = `
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: other}
webhooks: [{name: a.acme.io, clientConfig: {service: {name: hooks, namespace: backup-system, port: 8443}}}]`
	chart := newChart(t, webhook, operatorYAML(t,
		edit{from: "backup-metrics-service", to: "hooks"}, edit{from: "address=:8443", to: "address=127.0.0.1:8080"}))

	_, err := chart.tryRender(t, "prometheus: {enabled: true}")
	wantErrorWith(t, err, "needs a Service that selects the operator's pods")
	expect.Equal(t, "the webhook's Service stays", chart.render(t, "metrics: {enabled: false}")["Service no/hooks"] != nil, true)
}

// The metrics are served directly at another port, so the port named https is for something else.
func TestDisabledMetricsKeepAnotherServiceOfTheOperator(t *testing.T) {
	t.Parallel()
	chart := newChart(t, operatorYAML(t,
		edit{from: "backup-metrics-service", to: "api"}, edit{from: "address=:8443", to: "address=:8080"}))

	expect.Equal(t, "the Service stays", chart.render(t, "metrics: {enabled: false}")["Service no/api"] != nil, true)
}

// Kubebuilder's Deployment declares no ports, so nothing but the name is left if the flag shows none.
func TestMetricsServiceIsFoundByNameIfThePortIsUnknown(t *testing.T) {
	t.Parallel()
	chart := newChart(t, operatorYAML(t,
		edit{from: "address=:8443", to: "address=$(METRICS_ADDRESS)"},
		edit{from: "{name: https, containerPort: 8443}, ", to: ""},
		edit{from: "targetPort: https", to: "targetPort: 8443"}))

	chart.render(t, "prometheus: {enabled: true}").wantFields(t, monitor, "spec.endpoints", "port: https")
}
