// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package priorityqueue

import (
	_ "net/http/httputil" // delays init; see below

	"k8s.io/client-go/util/workqueue"

	"github.com/wherry-dev/wherry/manager/metrics"
)

// This gives metrics to the named queues that an operator creates with client-go, like in controller-runtime.
//
// client-go accepts only the first provider, so one that the program imports must come before ours. Of all packages whose imports
// are initialized, Go takes the first by import path. Our path comes before k8s.io/component-base and most others, whereas
// controller-runtime's comes after them. So we wait for httputil, which has no effects and a late path. Like every package with
// Prometheus metrics it waits for net/http, so it cannot pass them.
func init() { workqueue.SetProvider(metrics.WorkqueueMetricsProvider{}) }
