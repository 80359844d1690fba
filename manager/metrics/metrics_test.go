// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package metrics_test

import (
	"context"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	clientmetrics "k8s.io/client-go/tools/metrics"

	"github.com/wherry-dev/wherry/manager/metrics"
)

// shape returns type, labels and number of buckets of a metric, or "none".
func shape(t *testing.T, name string) string {
	t.Helper()
	all, err := metrics.Registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range all {
		if f.GetName() != name {
			continue
		}
		var labels []string
		for _, l := range f.Metric[0].Label {
			labels = append(labels, l.GetName())
		}
		slices.Sort(labels)
		s := fmt.Sprintf("%s{%s}", strings.ToLower(f.GetType().String()), strings.Join(labels, ","))
		if h := f.Metric[0].Histogram; h != nil {
			s += fmt.Sprintf(" %d buckets %g..%g", len(h.Bucket), h.Bucket[0].GetUpperBound(), h.Bucket[len(h.Bucket)-1].GetUpperBound())
			if h.Schema != nil {
				s += " native"
			}
		}
		return s
	}
	return "none"
}

// sample is one series of a counter or gauge.
type sample struct {
	labels map[string]string
	value  float64
}

func samples(t *testing.T, name string) (found []sample) {
	t.Helper()
	all, err := metrics.Registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range all {
		if f.GetName() != name {
			continue
		}
		for _, m := range f.Metric {
			s := sample{labels: map[string]string{}, value: m.GetGauge().GetValue() + m.GetCounter().GetValue()}
			for _, l := range m.Label {
				s.labels[l.GetName()] = l.GetValue()
			}
			found = append(found, s)
		}
	}
	return found
}

func TestWorkqueueMetricNames(t *testing.T) {
	p := metrics.WorkqueueMetricsProvider{}
	p.NewDepthMetric("golden").Inc()
	p.NewAddsMetric("golden").Inc()
	p.NewRetriesMetric("golden").Inc()
	p.NewLatencyMetric("golden").Observe(.1)
	p.NewWorkDurationMetric("golden").Observe(.1)
	p.NewUnfinishedWorkSecondsMetric("golden").Set(1)
	p.NewLongestRunningProcessorSecondsMetric("golden").Set(1)
	for name, want := range map[string]string{
		"workqueue_depth":                             "gauge{controller,name,priority}",
		"workqueue_adds_total":                        "counter{controller,name}",
		"workqueue_retries_total":                     "counter{controller,name}",
		"workqueue_queue_duration_seconds":            "histogram{controller,name} 12 buckets 1e-08..1000 native",
		"workqueue_work_duration_seconds":             "histogram{controller,name} 12 buckets 1e-08..1000 native",
		"workqueue_unfinished_work_seconds":           "gauge{controller,name}",
		"workqueue_longest_running_processor_seconds": "gauge{controller,name}",
	} {
		if got := shape(t, name); got != want {
			t.Errorf("%s is %s, want %s", name, got, want)
		}
	}
	if shape(t, "go_goroutines") == "none" {
		t.Error("no go_goroutines: the runtime's collector is missing")
	}
}

// TestDepthWithManyPriorities checks that the depth returns to zero with more
// priorities than labels.
func TestDepthWithManyPriorities(t *testing.T) {
	d := metrics.WorkqueueMetricsProvider{}.NewDepthMetricWithPriority("capped")
	for p := range 40 {
		d.Inc(p)
	}
	series := func() (n int, sum float64, rest float64) {
		for _, s := range samples(t, "workqueue_depth") {
			if s.labels["name"] != "capped" {
				continue
			}
			n++
			sum += s.value
			if s.labels["priority"] == "exceeded_cardinality_limit" {
				rest = s.value
			}
			if s.value < 0 {
				t.Errorf("depth of priority %s is %g", s.labels["priority"], s.value)
			}
		}
		return n, sum, rest
	}
	if n, sum, rest := series(); n != 26 || sum != 40 || rest != 15 {
		t.Errorf("%d series, sum %g, shared %g; want 26, 40, 15", n, sum, rest)
	}
	for p := range 40 {
		d.Dec(p)
	}
	if _, sum, rest := series(); sum != 0 || rest != 0 {
		t.Errorf("after all left: sum %g, shared %g", sum, rest)
	}
}

// switchedOn is set when the optional metrics were enabled, which cannot be
// undone.
var switchedOn bool

func TestRESTClientMetrics(t *testing.T) {
	ctx := context.Background()
	clientmetrics.RequestResult.Increment(ctx, "200", "GET", "h")
	clientmetrics.RequestResult.Increment(ctx, "<error>", "GET", "h")
	if got, want := shape(t, "rest_client_requests_total"), "counter{code,host,method}"; got != want {
		t.Errorf("requests: %s, want %s", got, want)
	}
	if got := shape(t, "rest_client_request_duration_seconds"); got != "none" && !switchedOn {
		t.Errorf("durations are there unasked: %s", got)
	}
	switchedOn = true

	all := []metrics.RESTClientMetric{
		metrics.MetricRequestLatency, metrics.MetricDNSResolutionLatency, metrics.MetricRequestSize,
		metrics.MetricResponseSize, metrics.MetricRateLimiterLatency, metrics.MetricRequestRetry,
	}
	metrics.RegisterRESTClientMetricsWithOptions(metrics.RESTClientMetricsOptions{DurationBuckets: []float64{1, 2}}, all[0])
	hook := clientmetrics.RequestSize
	metrics.RegisterRESTClientMetricsWithOptions(metrics.RESTClientMetricsOptions{DurationBuckets: []float64{}}, all[1])
	metrics.RegisterRESTClientMetrics(append(all, 99)...)
	if clientmetrics.RequestSize != hook {
		t.Error("a hook was replaced, which running clients read without a lock")
	}
	checkRESTClientValues(t)
	u := url.URL{Host: "h"}
	clientmetrics.RequestLatency.Observe(ctx, "GET", u, time.Second)
	clientmetrics.ResolverLatency.Observe(ctx, "h", time.Second)
	clientmetrics.RequestSize.Observe(ctx, "GET", "h", 1)
	clientmetrics.ResponseSize.Observe(ctx, "GET", "h", 1)
	clientmetrics.RateLimiterLatency.Observe(ctx, "GET", u, time.Second)
	clientmetrics.RequestRetry.IncrementRetry(ctx, "503", "GET", "h")
	for name, want := range map[string]string{
		"rest_client_request_duration_seconds":        "histogram{host,verb} 2 buckets 1..2 native",
		"rest_client_rate_limiter_duration_seconds":   "histogram{host,verb} 12 buckets 0.005..60 native",
		"rest_client_dns_resolution_duration_seconds": "histogram{host} 12 buckets 0.005..60 native",
		"rest_client_request_size_bytes":              "histogram{host,verb} 11 buckets 64..1.6777216e+07 native",
		"rest_client_response_size_bytes":             "histogram{host,verb} 11 buckets 64..1.6777216e+07 native",
		"rest_client_request_retries_total":           "counter{code,host,verb}",
	} {
		if got := shape(t, name); got != want {
			t.Errorf("%s is %s, want %s", name, got, want)
		}
	}
}

func TestRESTClientLabelsAreBounded(t *testing.T) {
	ctx := context.Background()
	for i := range 500 {
		clientmetrics.RequestResult.Increment(ctx, fmt.Sprint(i), fmt.Sprint("VERB", i), fmt.Sprint("host", i))
	}
	values := map[string]map[string]bool{}
	for _, s := range samples(t, "rest_client_requests_total") {
		for name, value := range s.labels {
			if values[name] == nil {
				values[name] = map[string]bool{}
			}
			values[name][value] = true
		}
	}
	if n := len(values["host"]); n > 65 {
		t.Errorf("%d hosts", n)
	}
	if v := values["method"]; len(v) > 2 || !v["other"] {
		t.Errorf("methods: %v", v)
	}
	if v := values["code"]; v["99"] || !v["200"] || !v["other"] {
		t.Errorf("codes: %v", v)
	}
}

func Example() {
	failures := prometheus.NewCounter(prometheus.CounterOpts{Name: "widget_failures_total", Help: "Widgets that failed"})
	fmt.Println(metrics.Registry.Register(failures))
	// Output: <nil>
}

// values returns the series that have a label with this value. The value of a histogram is its sum.
func values(t *testing.T, label string) map[string]float64 {
	t.Helper()
	all, err := metrics.Registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	found := map[string]float64{}
	for _, f := range all {
		for _, m := range f.Metric {
			var labels []string // sorted by their names
			for _, l := range m.Label {
				labels = append(labels, l.GetValue())
			}
			if slices.Contains(labels, label) {
				series := fmt.Sprint(f.GetName(), labels)
				found[series] = m.GetGauge().GetValue() + m.GetCounter().GetValue() + m.GetHistogram().GetSampleSum()
			}
		}
	}
	return found
}

func TestQueueHasItsValuesUntilTheyAreDeleted(t *testing.T) {
	p := metrics.WorkqueueMetricsProvider{}
	for _, name := range []string{"q", "ended"} {
		p.NewDepthMetricWithPriority(name).Inc(-100)
		p.NewAddsMetric(name).Inc()
		p.NewRetriesMetric(name)
		p.NewLatencyMetric(name).Observe(2)
		p.NewWorkDurationMetric(name).Observe(3)
		p.NewUnfinishedWorkSecondsMetric(name).Set(4)
		p.NewLongestRunningProcessorSecondsMetric(name).Set(5)
	}
	defer p.DeleteMetrics("q")
	p.DeleteMetrics("ended")
	want := map[string]float64{
		"workqueue_depth[q q -100]": 1, "workqueue_adds_total[q q]": 1, "workqueue_retries_total[q q]": 0,
		"workqueue_queue_duration_seconds[q q]": 2, "workqueue_work_duration_seconds[q q]": 3,
		"workqueue_unfinished_work_seconds[q q]": 4, "workqueue_longest_running_processor_seconds[q q]": 5,
	}
	if got, left := values(t, "q"), values(t, "ended"); !maps.Equal(got, want) || len(left) > 0 {
		t.Errorf("got %v and %v, want only %v", got, left, want)
	}
}

// checkRESTClientValues needs all optional metrics to be enabled.
func checkRESTClientValues(t *testing.T) {
	ctx, u, want := t.Context(), url.URL{Host: "h", Path: "/api"}, values(t, "h")
	clientmetrics.RequestLatency.Observe(ctx, "PUT", u, 2500*time.Millisecond)
	want["rest_client_request_duration_seconds[h PUT]"] += 2.5
	clientmetrics.RateLimiterLatency.Observe(ctx, "PUT", u, 3*time.Second)
	want["rest_client_rate_limiter_duration_seconds[h PUT]"] += 3
	clientmetrics.ResolverLatency.Observe(ctx, "h", 4*time.Second)
	want["rest_client_dns_resolution_duration_seconds[h]"] += 4
	clientmetrics.RequestSize.Observe(ctx, "PUT", "h", 5)
	want["rest_client_request_size_bytes[h PUT]"] += 5
	clientmetrics.ResponseSize.Observe(ctx, "PUT", "h", 6)
	want["rest_client_response_size_bytes[h PUT]"] += 6
	clientmetrics.RequestRetry.IncrementRetry(ctx, "429", "PUT", "h")
	want["rest_client_request_retries_total[429 h PUT]"]++
	if got := values(t, "h"); !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
