// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package metrics

import (
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
)

// RegistererGatherer registers collectors and gathers their metrics.
type RegistererGatherer interface {
	prometheus.Registerer
	prometheus.Gatherer
}

// Registry is the Prometheus registry that the manager's metrics server
// exposes. It contains the collectors of the Go runtime and the process. It is
// safe for concurrent use. Replace the variable only before you create a
// manager or a controller. The new registry lacks what was registered at init,
// such as the metrics of queues, webhooks and the REST client.
//
// Prometheus' default registry has those two collectors too. To serve both registries
// as prometheus.Gatherers, set promhttp.ContinueOnError, which skips the duplicates.
//
// If the HTTP handler has an ErrorLog, it logs the duplicates at each scrape. To remove them, call
// prometheus.Unregister for the Go collector and for the process collector.
var Registry RegistererGatherer = newRegistry()

func newRegistry() *prometheus.Registry {
	r := prometheus.NewRegistry()
	r.MustRegister(
		collectors.NewGoCollector(collectors.WithGoCollectorRuntimeMetrics(collectors.MetricsAll)),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
	)
	return r
}
