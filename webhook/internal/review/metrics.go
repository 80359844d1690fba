// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package review

import (
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/wherry-dev/wherry/manager/metrics"
)

var requestMetrics = struct {
	latency  *prometheus.HistogramVec
	total    *prometheus.CounterVec
	inFlight *prometheus.GaugeVec
}{
	latency: prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Name:                            "controller_runtime_webhook_latency_seconds",
		Help:                            "Duration of webhook requests in seconds",
		Buckets:                         prometheus.ExponentialBuckets(10e-9, 10, 12),
		NativeHistogramBucketFactor:     1.1,
		NativeHistogramMaxBucketNumber:  100,
		NativeHistogramMinResetDuration: time.Hour,
	}, []string{"webhook"}),
	total: prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "controller_runtime_webhook_requests_total",
		Help: "Number of webhook requests, by HTTP status code",
	}, []string{"webhook", "code"}),
	inFlight: prometheus.NewGaugeVec(prometheus.GaugeOpts{
		Name: "controller_runtime_webhook_requests_in_flight",
		Help: "Number of webhook requests in progress",
	}, []string{"webhook"}),
}

// Registered at init, so that the metrics exist before the first request.
func init() {
	metrics.Registry.MustRegister(requestMetrics.latency, requestMetrics.total, requestMetrics.inFlight)
}

// Metered returns a handler that counts its requests with the label
// webhook=path.
func Metered(path string, handler http.Handler) http.Handler {
	label := prometheus.Labels{"webhook": path}
	total := requestMetrics.total.MustCurryWith(label)
	for _, code := range []string{"200", "500"} { // exist before the first request
		total.WithLabelValues(code)
	}
	handler = promhttp.InstrumentHandlerInFlight(requestMetrics.inFlight.With(label), handler)
	handler = promhttp.InstrumentHandlerCounter(total, handler)
	return promhttp.InstrumentHandlerDuration(requestMetrics.latency.MustCurryWith(label), handler)
}
