// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package priorityqueue

import (
	_ "net/http/httputil" // delays init; see below

	"k8s.io/client-go/util/workqueue"

	"github.com/wherry-dev/wherry/manager/metrics"
)

// init provides metrics for the named queues that an operator creates with client-go, as
// controller-runtime does.
//
// client-go accepts only the first provider. If the program imports another one, that one should
// win, so this init must run late. Among the packages whose imports are initialized, Go picks the
// first by import path. Unlike controller-runtime's path, ours sorts before k8s.io/component-base
// and most others.
//
// Importing net/http/httputil delays this package. httputil has no side effects, and its path sorts
// late. It also cannot be ready before the other providers, because it depends on net/http, as
// every package with Prometheus metrics does.
func init() { workqueue.SetProvider(metrics.WorkqueueMetricsProvider{}) }
