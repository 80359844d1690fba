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
// The queues of controllers always report to [Registry]. Other named queues of client-go report to the first provider that
// workqueue.SetProvider gets. A program with controllers gets [WorkqueueMetricsProvider] before main starts, but after packages such as
// k8s.io/component-base/metrics/prometheus/workqueue have set theirs. Any other program gets it when it creates its first cache.
package metrics
