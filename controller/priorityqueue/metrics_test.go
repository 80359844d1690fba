// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package priorityqueue

import (
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/client-go/util/workqueue"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/manager/metrics"
)

// The metrics of a queue. The last two cover the keys that are being processed, and are updated
// every 500 ms.
const (
	addsTotal         = "workqueue_adds_total"
	retriesTotal      = "workqueue_retries_total"
	queueDepth        = "workqueue_depth"
	waitSeconds       = "workqueue_queue_duration_seconds"
	workSeconds       = "workqueue_work_duration_seconds"
	longestSeconds    = "workqueue_longest_running_processor_seconds"
	unfinishedSeconds = "workqueue_unfinished_work_seconds"
)

// metricValues holds the value of each series that is not zero. For a histogram, that is its sum.
type metricValues map[string]float64

// gatherMetrics returns the metrics of the queue that is named after the test.
func gatherMetrics(t *testing.T) metricValues {
	t.Helper()
	synctest.Wait()
	families, err := metrics.Registry.Gather()
	if err != nil {
		t.Fatal(err)
	}

	values := metricValues{}
	for _, family := range families {
		for _, series := range family.GetMetric() {
			labels := map[string]string{}
			for _, label := range series.GetLabel() {
				labels[label.GetName()] = label.GetValue()
			}
			name := family.GetName()
			if priority := labels["priority"]; priority != "" {
				name += "{priority=" + priority + "}"
			}
			// A series has one of these types. The other two getters return zero.
			value := series.GetGauge().GetValue() + series.GetCounter().GetValue() +
				series.GetHistogram().GetSampleSum()
			if labels["name"] == t.Name() && value != 0 {
				values[name] += value
			}
		}
	}
	return values
}

// Two keys are taken, 250 ms apart, and are finished only after the queue has shut down.
func TestMetricsFollowTheQueue(t *testing.T) {
	const depthAt0, depthAt7 = queueDepth + "{priority=0}", queueDepth + "{priority=7}"
	synctest.Test(t, func(t *testing.T) {
		defer metrics.WorkqueueMetricsProvider{}.DeleteMetrics(t.Name())
		q := New[string](t.Name(), nil) // a nil option is ignored

		q.AddWithOpts(AddOpts{}, "a", "b", "b", "c")  // the duplicate is not counted
		q.AddWithOpts(AddOpts{Priority: new(7)}, "a") // only moves the key
		q.AddAfter("later", time.Hour)                // counts as a retry, as in client-go
		expect.Equal(t, "after the adds", gatherMetrics(t), metricValues{
			addsTotal: 3, retriesTotal: 1, depthAt0: 2, depthAt7: 1,
		})

		q.Get() // "a"
		time.Sleep(250 * time.Millisecond)
		q.Get() // "b"; this must not postpone the periodic update
		time.Sleep(250 * time.Millisecond)
		expect.Equal(t, "after 0.5 s", gatherMetrics(t), metricValues{
			addsTotal: 3, retriesTotal: 1, waitSeconds: 0.25, depthAt0: 1,
			longestSeconds: 0.5, unfinishedSeconds: 0.5 + 0.25,
		})

		time.Sleep(750 * time.Millisecond)
		expect.Equal(t, "after 1.25 s, last updated at 1 s", gatherMetrics(t), metricValues{
			addsTotal: 3, retriesTotal: 1, waitSeconds: 0.25, depthAt0: 1,
			longestSeconds: 1, unfinishedSeconds: 1 + 0.75,
		})

		q.ShutDown() // drops "c", and updates the metrics at once
		expect.Equal(t, "after the shutdown", gatherMetrics(t), metricValues{
			addsTotal: 3, retriesTotal: 1, waitSeconds: 0.25,
			longestSeconds: 1.25, unfinishedSeconds: 1.25 + 1,
		})

		q.Done("a")
		q.Done("b")
		expect.Equal(t, "after Done", gatherMetrics(t), metricValues{
			addsTotal: 3, retriesTotal: 1, waitSeconds: 0.25, workSeconds: 1.25 + 1,
		})
	})
}

// providerWithoutPriorities is a user's provider that has only the methods of client-go's
// interface.
type providerWithoutPriorities struct{ workqueue.MetricsProvider }

// With such a provider, the priority queue reports the same values as client-go's queue.
func TestMetricsWithoutPrioritiesAreThoseOfClientGo(t *testing.T) {
	queues := map[string]func(name string) workqueue.TypedInterface[string]{
		"client-go queue": func(name string) workqueue.TypedInterface[string] {
			return workqueue.NewTypedWithConfig(workqueue.TypedQueueConfig[string]{Name: name})
		},
		"priority queue": func(name string) workqueue.TypedInterface[string] {
			provider := providerWithoutPriorities{metrics.WorkqueueMetricsProvider{}}
			return New(name, func(o *Opts[string]) { o.MetricProvider = provider })
		},
	}
	for name, newQueue := range queues {
		synctest.Test(t, func(t *testing.T) {
			defer metrics.WorkqueueMetricsProvider{}.DeleteMetrics(t.Name())
			q := newQueue(t.Name())
			defer q.ShutDown()
			q.Add("a")
			q.Add("b")

			q.Get()
			time.Sleep(time.Second)
			want := metricValues{addsTotal: 2, queueDepth: 1, longestSeconds: 1, unfinishedSeconds: 1}
			expect.Equal(t, name+" after Get", gatherMetrics(t), want)

			q.Done("a")
			time.Sleep(time.Second)
			want = metricValues{addsTotal: 2, queueDepth: 1, workSeconds: 1}
			expect.Equal(t, name+" after Done", gatherMetrics(t), want)
		})
	}
}
