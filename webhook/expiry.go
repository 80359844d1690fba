// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/wherry-dev/wherry/manager/metrics"
)

// exportExpiry adds a metric with the expiry time of the served certificate, until remove is called.
func (s *DefaultServer) exportExpiry() (remove func()) {
	desc := prometheus.NewDesc("wherry_webhook_certificate_expiry_timestamp_seconds",
		"When the certificate of the webhook server expires, in Unix time.", nil, prometheus.Labels{"address": s.Options.address()})
	collector := prometheus.CollectorFunc(func(to chan<- prometheus.Metric) {
		defer func() { _ = recover() }() // a user's GetCertificate may need a real connection; there is no metric then
		leaf, err := leafCertificate(s.served)
		if err == nil {
			to <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, float64(leaf.NotAfter.Unix()))
		}
	})
	described := describedCollector{collector, desc}
	err := metrics.Registry.Register(described)
	if err != nil { // another server has the same address
		return func() {}
	}
	return func() { metrics.Registry.Unregister(described) }
}

// describedCollector describes its metric even while it has no value, so that it can be unregistered.
type describedCollector struct {
	prometheus.Collector
	desc *prometheus.Desc
}

func (c describedCollector) Describe(to chan<- *prometheus.Desc) { to <- c.desc }
