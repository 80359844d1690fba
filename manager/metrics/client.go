// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package metrics

import (
	"context"
	"net/url"
	"reflect"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"k8s.io/client-go/tools/metrics"
)

// RESTClientMetric identifies an optional metric of the REST client.
type RESTClientMetric int

// The metrics that [RegisterRESTClientMetrics] can enable.
const (
	// MetricRequestLatency is rest_client_request_duration_seconds{verb,host}.
	MetricRequestLatency = iota
	// MetricDNSResolutionLatency is rest_client_dns_resolution_duration_seconds{host}.
	MetricDNSResolutionLatency
	// MetricRequestSize is rest_client_request_size_bytes{verb,host}.
	MetricRequestSize
	// MetricResponseSize is rest_client_response_size_bytes{verb,host}.
	MetricResponseSize
	// MetricRateLimiterLatency is rest_client_rate_limiter_duration_seconds{verb,host}.
	MetricRateLimiterLatency
	// MetricRequestRetry is rest_client_request_retries_total{code,verb,host}.
	MetricRequestRetry
)

// RESTClientMetricsOptions are the options of
// RegisterRESTClientMetricsWithOptions.
type RESTClientMetricsOptions struct {
	// DurationBuckets are the upper bounds of the duration histograms in
	// seconds, in increasing order. Default: twelve buckets from 5 ms to 60 s.
	DurationBuckets []float64
}

const (
	// maxHosts is the maximal number of host labels. Further hosts share the
	// label otherLabel.
	maxHosts   = 64
	otherLabel = "other"
	// failedCode is what client-go reports for a request without a response.
	failedCode = "<error>"
)

var requestResult = prometheus.NewCounterVec(prometheus.CounterOpts{
	Name: "rest_client_requests_total",
	Help: "HTTP requests to API servers, by status code, method and host",
}, []string{"code", "method", "host"})

// client-go accepts only the first call of its Register, so that call is left to the program. Our hooks only replace the defaults,
// which record nothing. The program's hooks win whether it registers them before or after this runs.
func init() {
	Registry.MustRegister(requestResult)
	replaceDefault[metrics.ResultMetric](&metrics.RequestResult, resultMetric{newLabelLimiter()})
	replaceDefault[metrics.LatencyMetric](&metrics.RequestLatency, requestLatency)
	replaceDefault[metrics.LatencyMetric](&metrics.RateLimiterLatency, rateLimiterLatency)
	replaceDefault[metrics.ResolverLatencyMetric](&metrics.ResolverLatency, resolverLatency)
	replaceDefault[metrics.SizeMetric](&metrics.RequestSize, requestSize)
	replaceDefault[metrics.SizeMetric](&metrics.ResponseSize, responseSize)
	replaceDefault[metrics.RetryMetric](&metrics.RequestRetry, requestRetry)
}

// replaceDefault sets a hook of client-go unless the program has set it. Only the defaults have types of client-go's own package.
func replaceDefault[Hook any](hook *Hook, ours Hook) {
	if reflect.TypeOf(*hook).PkgPath() == reflect.TypeFor[Hook]().PkgPath() {
		*hook = ours
	}
}

// The hooks of the optional metrics. They are installed at init and record nothing until they are enabled, because client-go
// reads its hooks without a lock.
var (
	requestLatency, rateLimiterLatency = latencyMetric{newOptionalHistogram()}, latencyMetric{newOptionalHistogram()}
	requestSize, responseSize          = sizeMetric{newOptionalHistogram()}, sizeMetric{newOptionalHistogram()}
	resolverLatency                    = resolverMetric{newOptionalHistogram()}
	requestRetry                       = &retryMetric{labelLimiter: newLabelLimiter()}
)

// RegisterRESTClientMetrics enables the given metrics with their default
// buckets. Unknown and already enabled metrics are ignored. It can be called
// while clients send requests, unless the program has given client-go other
// metrics, which it then replaces.
func RegisterRESTClientMetrics(names ...RESTClientMetric) {
	RegisterRESTClientMetricsWithOptions(RESTClientMetricsOptions{}, names...)
}

// RegisterRESTClientMetricsWithOptions is [RegisterRESTClientMetrics] with options.
func RegisterRESTClientMetricsWithOptions(options RESTClientMetricsOptions, names ...RESTClientMetric) {
	if len(options.DurationBuckets) == 0 {
		options.DurationBuckets = []float64{.005, .025, .1, .25, .5, 1, 2, 4, 8, 15, 30, 60}
	}
	enabledMetrics.Lock()
	defer enabledMetrics.Unlock()
	for _, name := range names {
		if enable := enablers[name]; enable != nil && !enabledMetrics.on[name] {
			enable(options)
			enabledMetrics.on[name] = true
		}
	}
}

// enabledMetrics are the optional metrics that are enabled.
var enabledMetrics = struct {
	sync.Mutex
	on map[RESTClientMetric]bool
}{on: map[RESTClientMetric]bool{}}

// sizeBuckets are from 64 bytes to 16 MiB.
var sizeBuckets = []float64{64, 256, 512, 1024, 4096, 16384, 65536, 262144, 1048576, 4194304, 16777216}

// enablers contains the function that enables each optional metric.
var enablers = map[RESTClientMetric]func(RESTClientMetricsOptions){
	MetricRequestLatency: func(o RESTClientMetricsOptions) {
		requestLatency.enable("rest_client_request_duration_seconds", "Duration of requests in seconds", o.DurationBuckets, "verb", "host")
		install[metrics.LatencyMetric](&metrics.RequestLatency, requestLatency)
	},
	MetricRateLimiterLatency: func(o RESTClientMetricsOptions) {
		rateLimiterLatency.enable("rest_client_rate_limiter_duration_seconds", "Seconds that requests waited for the client's rate limiter", o.DurationBuckets, "verb", "host")
		install[metrics.LatencyMetric](&metrics.RateLimiterLatency, rateLimiterLatency)
	},
	MetricDNSResolutionLatency: func(o RESTClientMetricsOptions) {
		resolverLatency.enable("rest_client_dns_resolution_duration_seconds", "Duration of DNS lookups in seconds", o.DurationBuckets, "host")
		install[metrics.ResolverLatencyMetric](&metrics.ResolverLatency, resolverLatency)
	},
	MetricRequestSize: func(RESTClientMetricsOptions) {
		requestSize.enable("rest_client_request_size_bytes", "Size of request bodies in bytes", sizeBuckets, "verb", "host")
		install[metrics.SizeMetric](&metrics.RequestSize, requestSize)
	},
	MetricResponseSize: func(RESTClientMetricsOptions) {
		responseSize.enable("rest_client_response_size_bytes", "Size of response bodies in bytes", sizeBuckets, "verb", "host")
		install[metrics.SizeMetric](&metrics.ResponseSize, responseSize)
	},
	MetricRequestRetry: func(RESTClientMetricsOptions) {
		c := prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "rest_client_request_retries_total",
			Help: "Retries of the client, by status code, verb and host",
		}, []string{"code", "verb", "host"})
		Registry.MustRegister(c)
		requestRetry.vec.Store(c)
		install[metrics.RetryMetric](&metrics.RequestRetry, requestRetry)
	},
}

// install sets a hook of client-go. It writes only if the program has registered its own.
func install[Hook comparable](hook *Hook, ours Hook) {
	if *hook != ours {
		*hook = ours
	}
}

// optionalHistogram is a histogram whose vec is nil until it is enabled.
type optionalHistogram struct {
	*labelLimiter
	vec atomic.Pointer[prometheus.HistogramVec]
}

func newOptionalHistogram() *optionalHistogram {
	return &optionalHistogram{labelLimiter: newLabelLimiter()}
}

func (h *optionalHistogram) enable(name, help string, buckets []float64, labels ...string) {
	vec := prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Name: name, Help: help, Buckets: buckets,
		NativeHistogramBucketFactor:     1.1,
		NativeHistogramMaxBucketNumber:  100,
		NativeHistogramMinResetDuration: time.Hour,
	}, labels)
	Registry.MustRegister(vec)
	h.vec.Store(vec)
}

type resultMetric struct{ *labelLimiter }

func (m resultMetric) Increment(_ context.Context, code, method, host string) {
	requestResult.WithLabelValues(m.code(code), m.verb(method), m.host(host)).Inc()
}

type latencyMetric struct{ *optionalHistogram }

func (m latencyMetric) Observe(_ context.Context, verb string, u url.URL, d time.Duration) {
	if vec := m.vec.Load(); vec != nil {
		vec.WithLabelValues(m.verb(verb), m.host(u.Host)).Observe(d.Seconds())
	}
}

type resolverMetric struct{ *optionalHistogram }

func (m resolverMetric) Observe(_ context.Context, host string, d time.Duration) {
	if vec := m.vec.Load(); vec != nil {
		vec.WithLabelValues(m.host(host)).Observe(d.Seconds())
	}
}

type sizeMetric struct{ *optionalHistogram }

func (m sizeMetric) Observe(_ context.Context, verb, host string, size float64) {
	if vec := m.vec.Load(); vec != nil {
		vec.WithLabelValues(m.verb(verb), m.host(host)).Observe(size)
	}
}

type retryMetric struct {
	*labelLimiter
	vec atomic.Pointer[prometheus.CounterVec] // nil until it is enabled
}

func (m *retryMetric) IncrementRetry(_ context.Context, code, method, host string) {
	if vec := m.vec.Load(); vec != nil {
		vec.WithLabelValues(m.code(code), m.verb(method), m.host(host)).Inc()
	}
}

// labelLimiter limits the number of label values of one metric.
type labelLimiter struct {
	mu    sync.Mutex
	hosts map[string]bool // at most maxHosts
}

func newLabelLimiter() *labelLimiter { return &labelLimiter{hosts: map[string]bool{}} }

func (b *labelLimiter) host(host string) string {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.hosts) >= maxHosts && !b.hosts[host] {
		return otherLabel
	}
	b.hosts[host] = true
	return host
}

// verb returns the HTTP methods that an API server supports, and otherLabel for
// others.
func (*labelLimiter) verb(verb string) string {
	switch verb {
	case "GET", "PUT", "POST", "PATCH", "DELETE", "HEAD", "OPTIONS", "CONNECT":
		return verb
	}
	return otherLabel
}

// code returns valid HTTP status codes and failedCode, and otherLabel for
// others.
func (*labelLimiter) code(code string) string {
	if len(code) == 3 && code[0] >= '1' && code[0] <= '5' && isDigit(code[1]) && isDigit(code[2]) || code == failedCode {
		return code
	}
	return otherLabel
}

func isDigit(c byte) bool { return c >= '0' && c <= '9' }
