// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package metrics provides the Prometheus registry that a manager's metrics
// server exposes, and the metrics of work queues and of the REST client.
//
// Dashboards and alerts depend on the names, labels and buckets, so existing
// metrics do not change. Other packages register their metrics in [Registry].
//
// # client-go's hooks
//
// Requests of all clients in the process are counted in [Registry], unless the program registers its own metrics with client-go.
//
// A controller's default queue reports to [Registry]. A named queue that you create with client-go, also in a controller's NewQueue,
// reports to the first provider that workqueue.SetProvider gets. A program with controllers gets [WorkqueueMetricsProvider] before main
// starts, and any other program when it creates its first cache.
//
// But k8s.io/component-base/metrics/prometheus/workqueue sets its provider earlier, so in a program that links this package, your
// own queues report to component-base's registry. A library's import of k8s.io/apiserver/pkg/server is enough for that. To keep a
// queue in [Registry], set MetricsProvider in its config to [WorkqueueMetricsProvider].
//
// In the same way, k8s.io/component-base/metrics/prometheus/restclient moves
// rest_client_requests_total to component-base's registry. To check for both packages, run:
//
//	go list -deps ./... | grep component-base/metrics/prometheus
//
// To serve that registry too, put DefaultGatherer from k8s.io/component-base/metrics/legacyregistry
// into one prometheus.Gatherers with [Registry]. With a manager, you can instead pass
// legacyregistry.Handler() to AddMetricsServerExtraHandler, and let Prometheus scrape that path.
//
// If your own call of workqueue.SetProvider has no effect, another provider was set before it. In a
// program without controllers, call SetProvider before cluster.New. In a program with controllers,
// set MetricsProvider in the config of each queue that you create instead.
package metrics
