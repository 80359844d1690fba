// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"crypto/tls"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/wherry-dev/wherry/manager/metrics"
)

// expiryCollector reports when the certificate expires that a server has at the time of a scrape.
type expiryCollector struct {
	desc   *prometheus.Desc
	served func(*tls.ClientHelloInfo) (*tls.Certificate, error)
}

// exportExpiry adds the metric for the server at an address, until remove is called.
func exportExpiry(address string, served func(*tls.ClientHelloInfo) (*tls.Certificate, error)) (remove func()) {
	desc := prometheus.NewDesc("wherry_webhook_certificate_expiry_timestamp_seconds",
		"When the certificate of the webhook server expires, in Unix time.", nil, prometheus.Labels{"address": address})
	c := &expiryCollector{desc: desc, served: served}
	err := metrics.Registry.Register(c)
	if err != nil { // another server has the same address
		return func() {}
	}
	return func() { metrics.Registry.Unregister(c) }
}

func (c *expiryCollector) Describe(to chan<- *prometheus.Desc) { to <- c.desc }

// Collect reports nothing if there is no certificate.
func (c *expiryCollector) Collect(to chan<- prometheus.Metric) {
	defer func() { _ = recover() }() // a user's GetCertificate may use the connection, and a scrape has none
	leaf, err := leafCertificate(c.served)
	if err == nil {
		to <- prometheus.MustNewConstMetric(c.desc, prometheus.GaugeValue, float64(leaf.NotAfter.Unix()))
	}
}
