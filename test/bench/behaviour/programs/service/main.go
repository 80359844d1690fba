// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Command service has a cluster, a work queue of client-go and no controller. Its argument says what it does with metrics, and it prints
// the result.
package main

import (
	"context"
	"fmt"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	corev1 "k8s.io/api/core/v1"
	clientmetrics "k8s.io/client-go/tools/metrics"
	"k8s.io/client-go/util/workqueue"
	"sigs.k8s.io/controller-runtime/pkg/client/config"
	"sigs.k8s.io/controller-runtime/pkg/cluster"
	"sigs.k8s.io/controller-runtime/pkg/metrics"
)

func main() {
	var own hooks
	switch os.Args[1] {
	case "provider":
		workqueue.SetProvider(&own)
	case "register":
		clientmetrics.Register(clientmetrics.RegisterOpts{RequestResult: &own})
	}
	c, err := cluster.New(config.GetConfigOrDie())
	if err != nil {
		log.Fatal(err)
	}
	if os.Args[1] == "late-provider" {
		workqueue.SetProvider(&own)
	}
	err = c.GetAPIReader().List(context.Background(), &corev1.NamespaceList{})
	if err != nil {
		log.Fatal(err)
	}
	workqueue.NewTypedWithConfig(workqueue.TypedQueueConfig[string]{Name: "own"}).Add("a")

	both := prometheus.Gatherers{prometheus.DefaultGatherer, metrics.Registry}
	switch os.Args[1] {
	case "provider", "late-provider":
		fmt.Print("its provider is used: ", own.queue)
	case "register":
		fmt.Print("its hook is called: ", own.request)
	case "queue":
		fmt.Print(scrape(promhttp.HandlerFor(metrics.Registry, promhttp.HandlerOpts{}), "workqueue_adds_total"))
	case "requests":
		fmt.Print(scrape(promhttp.HandlerFor(metrics.Registry, promhttp.HandlerOpts{}), "rest_client_requests_total"))
	case "gatherers":
		fmt.Print(scrape(promhttp.HandlerFor(both, promhttp.HandlerOpts{}), "go_goroutines", "rest_client_requests_total"))
	case "continue":
		handler := promhttp.HandlerFor(both, promhttp.HandlerOpts{ErrorHandling: promhttp.ContinueOnError})
		fmt.Print(scrape(handler, "go_goroutines", "rest_client_requests_total"))
	}
}

// scrape returns the status of the metrics page, and those of the metrics that it has.
func scrape(handler http.Handler, names ...string) string {
	page := httptest.NewRecorder()
	handler.ServeHTTP(page, httptest.NewRequest(http.MethodGet, "/metrics", nil))
	var found []string
	for _, name := range names {
		if strings.Contains(page.Body.String(), "\n"+name) {
			found = append(found, name)
		}
	}
	return fmt.Sprint("status ", page.Code, " with ", found)
}

// hooks notes which of client-go's hooks have reached it.
type hooks struct{ queue, request bool }

func (h *hooks) Increment(context.Context, string, string, string) { h.request = true }

func (h *hooks) NewAddsMetric(string) workqueue.CounterMetric {
	h.queue = true
	return unused{}
}

func (*hooks) NewDepthMetric(string) workqueue.GaugeMetric                         { return unused{} }
func (*hooks) NewLatencyMetric(string) workqueue.HistogramMetric                   { return unused{} }
func (*hooks) NewWorkDurationMetric(string) workqueue.HistogramMetric              { return unused{} }
func (*hooks) NewRetriesMetric(string) workqueue.CounterMetric                     { return unused{} }
func (*hooks) NewUnfinishedWorkSecondsMetric(string) workqueue.SettableGaugeMetric { return unused{} }
func (*hooks) NewLongestRunningProcessorSecondsMetric(string) workqueue.SettableGaugeMetric {
	return unused{}
}

// unused is a metric that nobody reads.
type unused struct{}

func (unused) Inc()            {}
func (unused) Dec()            {}
func (unused) Set(float64)     {}
func (unused) Observe(float64) {}
