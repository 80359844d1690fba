// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"crypto/tls"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/wherry-dev/wherry/manager/metrics"
)

// expiryCollector exports the time at which the webhook server's certificate expires as a
// Prometheus metric. It fetches the certificate on every scrape, so that the metric follows
// renewals.
type expiryCollector struct {
	desc           *prometheus.Desc
	getCertificate func(*tls.ClientHelloInfo) (*tls.Certificate, error)
}

// exportExpiry registers the expiry metric for the server at address, and returns a function that
// unregisters it.
func exportExpiry(address string, getCertificate func(*tls.ClientHelloInfo) (*tls.Certificate, error)) (remove func()) {
	desc := prometheus.NewDesc("wherry_webhook_certificate_expiry_timestamp_seconds",
		"When the certificate of the webhook server expires, in Unix time.", nil, prometheus.Labels{"address": address})
	c := &expiryCollector{desc: desc, getCertificate: getCertificate}

	err := metrics.Registry.Register(c)
	if err != nil { // another server has the same address
		return func() {}
	}
	return func() { metrics.Registry.Unregister(c) }
}

func (c *expiryCollector) Describe(ch chan<- *prometheus.Desc) { ch <- c.desc }

// Collect implements prometheus.Collector. It omits the metric if there is no certificate.
func (c *expiryCollector) Collect(ch chan<- prometheus.Metric) {
	// There is no TLS connection here, so a user's GetCertificate may panic if it relies on one.
	defer func() { _ = recover() }()

	leaf, err := leafCertificate(c.getCertificate)
	if err == nil {
		ch <- prometheus.MustNewConstMetric(c.desc, prometheus.GaugeValue, float64(leaf.NotAfter.Unix()))
	}
}
