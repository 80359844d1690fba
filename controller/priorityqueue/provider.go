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
// client-go accepts only the first provider, and any other provider that the program imports should
// win, so this init must run late. Of the packages whose imports are initialized, Go picks the
// first by import path, and ours (unlike controller-runtime's) sorts before k8s.io/component-base
// and most others.
//
// To delay this package, we import net/http/httputil, which has no side effects and whose path
// sorts late. It also cannot become ready before the other providers, because it depends on
// net/http just like every package with Prometheus metrics.
func init() { workqueue.SetProvider(metrics.WorkqueueMetricsProvider{}) }
