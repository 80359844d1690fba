// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package priorityqueue

import (
	_ "net/http/httputil" // delays init; see below

	"k8s.io/client-go/util/workqueue"

	"github.com/wherry-dev/wherry/manager/metrics"
)

// init registers Wherry as client-go's workqueue metrics provider, as controller-runtime does, so
// that the named queues that an operator creates with client-go export metrics.
//
// client-go accepts only the first provider. If the program imports another one, we want that one
// to win, so this init must run late. Go initializes a package after its imports, and otherwise in
// order of import path. Our path (unlike controller-runtime's) sorts before k8s.io/component-base
// and most others, so we would normally come first.
//
// The blank import of net/http/httputil prevents that. It has no side effects, and its path sorts
// late. It also depends on net/http, just like every package with Prometheus metrics, so it cannot
// become ready for initialization before the other providers do.
func init() { workqueue.SetProvider(metrics.WorkqueueMetricsProvider{}) }
