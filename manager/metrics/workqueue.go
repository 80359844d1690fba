// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package metrics

import (
	"strconv"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"k8s.io/client-go/util/workqueue"
)

// The names of the work queue metrics. The full name is WorkQueueSubsystem + "_" + key.
const (
	WorkQueueSubsystem         = "workqueue"
	DepthKey                   = "depth"
	AddsKey                    = "adds_total"
	QueueLatencyKey            = "queue_duration_seconds"
	WorkDurationKey            = "work_duration_seconds"
	UnfinishedWorkKey          = "unfinished_work_seconds"
	LongestRunningProcessorKey = "longest_running_processor_seconds"
	RetriesKey                 = "retries_total"
)

const (
	// maxPriorities is the maximal number of priority labels for the depth of
	// one queue.
	maxPriorities = 25
	// overflowPriority is the label that all further priorities share.
	overflowPriority = "exceeded_cardinality_limit"
)

var queueVecs = struct {
	depth, unfinished, longest *prometheus.GaugeVec
	adds, retries              *prometheus.CounterVec
	latency, work              *prometheus.HistogramVec
}{
	depth:      queueGauge(DepthKey, "Number of items in the queue, by priority", "name", "controller", "priority"),
	unfinished: queueGauge(UnfinishedWorkKey, "Seconds since processing started, summed over all items in progress", "name", "controller"),
	longest:    queueGauge(LongestRunningProcessorKey, "Seconds since processing started, of the oldest item in progress", "name", "controller"),
	adds:       queueCounter(AddsKey, "Items added to the queue"),
	retries:    queueCounter(RetriesKey, "Items added to the queue with a delay"),
	latency:    queueHistogram(QueueLatencyKey, "Seconds that items waited in the queue"),
	work:       queueHistogram(WorkDurationKey, "Duration of processing an item in seconds"),
}

func init() {
	v := queueVecs
	Registry.MustRegister(v.depth, v.unfinished, v.longest, v.adds, v.retries, v.latency, v.work)
}

func queueGauge(key, help string, labels ...string) *prometheus.GaugeVec {
	return prometheus.NewGaugeVec(prometheus.GaugeOpts{Subsystem: WorkQueueSubsystem, Name: key, Help: help}, labels)
}

func queueCounter(key, help string) *prometheus.CounterVec {
	return prometheus.NewCounterVec(prometheus.CounterOpts{Subsystem: WorkQueueSubsystem, Name: key, Help: help}, []string{"name", "controller"})
}

func queueHistogram(key, help string) *prometheus.HistogramVec {
	return prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Subsystem: WorkQueueSubsystem, Name: key, Help: help,
		Buckets:                         prometheus.ExponentialBuckets(10e-9, 10, 12),
		NativeHistogramBucketFactor:     1.1,
		NativeHistogramMaxBucketNumber:  100,
		NativeHistogramMinResetDuration: time.Hour,
	}, []string{"name", "controller"})
}

// WorkqueueMetricsProvider creates the metrics of a queue in [Registry]. The
// zero value can be used. Each method looks up the labels once, so keep the
// result.
type WorkqueueMetricsProvider struct{}

var _ workqueue.MetricsProvider = WorkqueueMetricsProvider{}

// DepthMetricWithPriority counts the items in a queue by priority. It is safe
// for concurrent use.
type DepthMetricWithPriority interface {
	Inc(priority int)
	Dec(priority int)
}

// NewDepthMetric returns the depth of a queue without priorities. The priority
// label is empty.
func (WorkqueueMetricsProvider) NewDepthMetric(name string) workqueue.GaugeMetric {
	return queueVecs.depth.WithLabelValues(name, name, "")
}

// NewDepthMetricWithPriority returns the depth of a queue with priorities. The
// first 25 priorities have their own label; the others share one.
func (WorkqueueMetricsProvider) NewDepthMetricWithPriority(name string) DepthMetricWithPriority {
	return &priorityDepth{name: name, gauges: map[int]prometheus.Gauge{}}
}

// NewAddsMetric counts the added items.
func (WorkqueueMetricsProvider) NewAddsMetric(name string) workqueue.CounterMetric {
	return queueVecs.adds.WithLabelValues(name, name)
}

// NewLatencyMetric measures how long items wait, in seconds.
func (WorkqueueMetricsProvider) NewLatencyMetric(name string) workqueue.HistogramMetric {
	return queueVecs.latency.WithLabelValues(name, name)
}

// NewWorkDurationMetric measures how long items are processed, in seconds.
func (WorkqueueMetricsProvider) NewWorkDurationMetric(name string) workqueue.HistogramMetric {
	return queueVecs.work.WithLabelValues(name, name)
}

// NewUnfinishedWorkSecondsMetric is how long the items in progress have been
// processed, summed, in seconds.
func (WorkqueueMetricsProvider) NewUnfinishedWorkSecondsMetric(name string) workqueue.SettableGaugeMetric {
	return queueVecs.unfinished.WithLabelValues(name, name)
}

// NewLongestRunningProcessorSecondsMetric is how long the oldest item in
// progress has been processed, in seconds.
func (WorkqueueMetricsProvider) NewLongestRunningProcessorSecondsMetric(name string) workqueue.SettableGaugeMetric {
	return queueVecs.longest.WithLabelValues(name, name)
}

// NewRetriesMetric counts the items that were added with a delay.
func (WorkqueueMetricsProvider) NewRetriesMetric(name string) workqueue.CounterMetric {
	return queueVecs.retries.WithLabelValues(name, name)
}

// DeleteMetrics removes all series of a queue that has ended.
func (WorkqueueMetricsProvider) DeleteMetrics(name string) {
	v := queueVecs
	for _, vec := range []interface{ DeletePartialMatch(prometheus.Labels) int }{v.depth, v.unfinished, v.longest, v.adds, v.retries, v.latency, v.work} {
		vec.DeletePartialMatch(prometheus.Labels{"name": name})
	}
}

// priorityDepth always uses the same series for a priority. Otherwise, an item
// that was counted before the limit was reached could be subtracted from
// another series, and neither would return to zero.
type priorityDepth struct {
	name string

	mu       sync.Mutex
	gauges   map[int]prometheus.Gauge // by priority; at most maxPriorities
	overflow prometheus.Gauge         // guarded by mu; nil until needed
}

func (d *priorityDepth) Inc(priority int) { d.gauge(priority).Inc() }
func (d *priorityDepth) Dec(priority int) { d.gauge(priority).Dec() }

func (d *priorityDepth) gauge(priority int) prometheus.Gauge {
	d.mu.Lock()
	defer d.mu.Unlock()
	if g := d.gauges[priority]; g != nil {
		return g
	}
	if len(d.gauges) < maxPriorities {
		g := queueVecs.depth.WithLabelValues(d.name, d.name, strconv.Itoa(priority))
		d.gauges[priority] = g
		return g
	}
	if d.overflow == nil {
		d.overflow = queueVecs.depth.WithLabelValues(d.name, d.name, overflowPriority)
	}
	return d.overflow
}
