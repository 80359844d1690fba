// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/wherry-dev/wherry/internal/controller/recovery"
	"github.com/wherry-dev/wherry/manager/metrics"
)

// reconcileBuckets are the upper bounds of the duration histogram, in seconds.
var reconcileBuckets = []float64{
	0.005, 0.01, 0.025, 0.05, 0.1, 0.15, 0.2, 0.25, 0.3, 0.35, 0.4, 0.45, 0.5,
	0.6, 0.7, 0.8, 0.9, 1, 1.25, 1.5, 1.75, 2, 2.5, 3, 3.5, 4, 4.5,
	5, 6, 7, 8, 9, 10, 15, 20, 25, 30, 40, 50, 60,
}

// metricVectors are the metrics of all controllers.
type metricVectors struct {
	results                                    *prometheus.CounterVec
	errors, terminal, panics, timeouts, loops  *prometheus.CounterVec
	duration                                   *prometheus.HistogramVec
	maxConcurrentReconciles, activeReconcilers *prometheus.GaugeVec
	unfinished                                 *prometheus.GaugeVec
	looping                                    *loopGauge
}

// allMetrics registers the metrics when the first controller is created, so
// that importing this package has no side effect.
var allMetrics = sync.OnceValue(func() *metricVectors {
	const prefix = "controller_runtime_"
	byController := []string{"controller"}
	counter := func(name, help string, labels ...string) *prometheus.CounterVec {
		return prometheus.NewCounterVec(prometheus.CounterOpts{Name: prefix + name, Help: help}, append(byController, labels...))
	}
	gauge := func(name, help string) *prometheus.GaugeVec {
		return prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: prefix + name, Help: help}, byController)
	}
	v := &metricVectors{
		results:  counter("reconcile_total", "Reconciles by controller and result.", "result"),
		errors:   counter("reconcile_errors_total", "Reconciles that returned an error, by controller."),
		terminal: counter("terminal_reconcile_errors_total", "Reconciles that returned a terminal error, by controller."),
		panics:   counter("reconcile_panics_total", "Reconciles that panicked, by controller."),
		timeouts: counter("reconcile_timeouts_total", "Reconciles that exceeded ReconciliationTimeout, by controller."),
		loops: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "wherry_reconcile_loops_total", Help: "Objects that were found to be reconciled in a loop, by controller.",
		}, byController),
		duration: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name: prefix + "reconcile_time_seconds", Help: "Duration of reconciles, by controller.",
			Buckets:                         reconcileBuckets,
			NativeHistogramBucketFactor:     1.1,
			NativeHistogramMaxBucketNumber:  100,
			NativeHistogramMinResetDuration: time.Hour,
		}, byController),
		maxConcurrentReconciles: gauge("max_concurrent_reconciles", "Number of workers, by controller."),
		activeReconcilers:       gauge("active_workers", "Number of workers that are reconciling, by controller."),
		unfinished: prometheus.NewGaugeVec(prometheus.GaugeOpts{
			Name: "wherry_unfinished_objects", Help: "Objects whose last reconcile ended waiting, stalled or failing, by controller and state.",
		}, []string{"controller", "state"}),
		looping: newLoopGauge(),
	}
	metrics.Registry.MustRegister(v.results, v.errors, v.terminal, v.panics, v.timeouts, v.loops, v.duration,
		v.maxConcurrentReconciles, v.activeReconcilers, v.unfinished, v.looping)
	return v
})

// controllerMetrics are the metrics of one controller. The label lookup is done
// once.
type controllerMetrics struct {
	name             string
	errors, terminal prometheus.Counter
	panics, timeouts prometheus.Counter
	loops            prometheus.Counter
	duration         prometheus.Observer
	workers, active  prometheus.Gauge

	mu      sync.RWMutex
	results map[string]prometheus.Counter
}

// newControllerMetrics creates the metrics of a controller. All counters start
// at zero, so that they exist before the first event.
func newControllerMetrics(name string) *controllerMetrics {
	v := allMetrics()
	m := &controllerMetrics{
		name:     name,
		errors:   v.errors.WithLabelValues(name),
		terminal: v.terminal.WithLabelValues(name),
		panics:   v.panics.WithLabelValues(name),
		timeouts: v.timeouts.WithLabelValues(name),
		loops:    v.loops.WithLabelValues(name),
		duration: v.duration.WithLabelValues(name),
		workers:  v.maxConcurrentReconciles.WithLabelValues(name),
		active:   v.activeReconcilers.WithLabelValues(name),
		results:  map[string]prometheus.Counter{},
	}
	for _, r := range []string{resultSuccess, resultError, resultRequeue, resultRequeueAfter} {
		m.result(r)
	}
	return m
}

// result returns the counter for one value of the label "result".
func (m *controllerMetrics) result(value string) prometheus.Counter {
	m.mu.RLock()
	c := m.results[value]
	m.mu.RUnlock()
	if c != nil {
		return c
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	c = allMetrics().results.WithLabelValues(m.name, value)
	m.results[value] = c
	return c
}

// metricUsers counts the controllers of the process that share the series of each name.
var metricUsers = struct {
	sync.Mutex
	byName map[string]int
}{byName: map[string]int{}}

// holdMetrics creates the controller's series, and the outcomes that refer to them.
func (c *controller[request]) holdMetrics() {
	metricUsers.Lock()
	defer metricUsers.Unlock()
	metricUsers.byName[c.name]++
	c.metered, c.metrics = true, newControllerMetrics(c.name)
	c.outcomes = newOutcomes(c.options.RetryPolicies, c.metrics)
}

// releaseMetrics removes the series of the controller and its queue, unless another controller uses them.
func (c *controller[request]) releaseMetrics(faults *recovery.Recorder) {
	metricUsers.Lock()
	defer metricUsers.Unlock()
	c.metered = false
	if metricUsers.byName[c.name]--; metricUsers.byName[c.name] > 0 {
		return
	}
	delete(metricUsers.byName, c.name)
	v := allMetrics()
	for _, vec := range []interface{ DeletePartialMatch(prometheus.Labels) int }{
		v.results, v.errors, v.terminal, v.panics, v.timeouts, v.loops, v.duration, v.maxConcurrentReconciles, v.activeReconcilers, v.unfinished,
	} {
		vec.DeletePartialMatch(prometheus.Labels{"controller": c.name})
	}
	metrics.WorkqueueMetricsProvider{}.DeleteMetrics(c.name)
	faults.DeleteMetrics()
}
