// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package priorityqueue

import (
	"time"

	"github.com/go-logr/logr"
	"k8s.io/client-go/util/workqueue"

	"github.com/wherry-dev/wherry/internal/controller/recovery"
	"github.com/wherry-dev/wherry/manager/metrics"
)

// AddOpts says how to add keys. With the zero value they are ready at once and
// have priority 0.
type AddOpts struct {
	// After delays the keys. With zero or less they are ready at once.
	After time.Duration

	// RateLimited uses the delay that the queue's rate limiter returns. If
	// After is also set, the shorter delay is used.
	RateLimited bool

	// Priority of the keys; nil means 0. Higher priorities are returned first.
	Priority *int
}

// PriorityQueue is a rate-limited work queue with priorities.
//
// All methods are safe for concurrent use. Only Get, GetWithPriority and
// ShutDownWithDrain block.
type PriorityQueue[T comparable] interface {
	workqueue.TypedRateLimitingInterface[T]

	// AddWithOpts adds keys with the given options. A key that is already
	// queued keeps the higher priority and the earlier due time.
	AddWithOpts(o AddOpts, items ...T)

	// GetWithPriority is Get, and also returns the priority of the key.
	GetWithPriority() (item T, priority int, shutdown bool)
}

// Opts are the settings of a queue. New sets the defaults.
type Opts[T comparable] struct {
	// RateLimiter returns the delay of rate-limited adds. It is called by the
	// goroutine that adds, without the queue's lock. The default starts at 5 ms
	// and doubles with each failure of a key, up to 1000 s.
	RateLimiter workqueue.TypedRateLimiter[T]

	// MetricProvider creates the queue's metrics. Default: the workqueue_*
	// metrics in manager/metrics.Registry.
	MetricProvider workqueue.MetricsProvider

	// Log is used only to report panics of the user's functions, and negative
	// delays. The zero value discards the messages.
	Log logr.Logger

	tenant *func(T) string // see FairBy; the pointer keeps Opts comparable
}

// Opt changes the settings of a queue.
type Opt[T comparable] func(*Opts[T])

const (
	minRetryDelay = 5 * time.Millisecond
	maxRetryDelay = 1000 * time.Second
)

// New creates a queue. The name is used for the metric labels "name" and
// "controller"; a queue without a name has no metrics.
func New[T comparable](name string, o ...Opt[T]) PriorityQueue[T] {
	opts := Opts[T]{}
	for _, apply := range o {
		if apply != nil {
			apply(&opts)
		}
	}
	if opts.RateLimiter == nil {
		opts.RateLimiter = workqueue.NewTypedItemExponentialFailureRateLimiter[T](minRetryDelay, maxRetryDelay)
	}
	if opts.MetricProvider == nil {
		opts.MetricProvider = metrics.WorkqueueMetricsProvider{}
	}
	q := newQueue(opts.RateLimiter, newQueueMetrics(name, opts.MetricProvider), recovery.NewRecorder(name, opts.Log))
	if opts.tenant != nil {
		q.tenant = *opts.tenant
	}
	return q
}
