// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Command service shows who receives client-go's metrics in a program without a controller. It
// creates a cluster, sends a request, and adds an item to a client-go work queue.
// guest_cases_test.go runs it and checks the output. The argument selects what else it does and
// reports:
//
//	provider       sets its own provider of queue metrics before it creates the cluster
//	late-provider  sets that provider afterwards
//	register       registers its own hook for request metrics
//	queue          looks for queue metrics in the library's registry
//	requests       looks for request metrics there
//	gatherers      serves that registry together with Prometheus' default one
//	continue       does the same with ContinueOnError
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
	mode := os.Args[1]
	var own recordingHooks
	switch mode {
	case "provider":
		workqueue.SetProvider(&own)
	case "register":
		clientmetrics.Register(clientmetrics.RegisterOpts{RequestResult: &own})
	}

	c, err := cluster.New(config.GetConfigOrDie())
	if err != nil {
		log.Fatal(err)
	}
	if mode == "late-provider" {
		workqueue.SetProvider(&own)
	}

	err = c.GetAPIReader().List(context.Background(), &corev1.NamespaceList{})
	if err != nil {
		log.Fatal(err)
	}
	workqueue.NewTypedWithConfig(workqueue.TypedQueueConfig[string]{Name: "own"}).Add("a")

	report(mode, &own)
}

// report prints the result of a mode.
func report(mode string, own *recordingHooks) {
	libraryOnly := promhttp.HandlerFor(metrics.Registry, promhttp.HandlerOpts{})
	both := prometheus.Gatherers{prometheus.DefaultGatherer, metrics.Registry}
	switch mode {
	case "provider", "late-provider":
		fmt.Print("its provider is used: ", own.sawQueue)
	case "register":
		fmt.Print("its hook is called: ", own.sawRequest)
	case "queue":
		fmt.Print(scrape(libraryOnly, "workqueue_adds_total"))
	case "requests":
		fmt.Print(scrape(libraryOnly, "rest_client_requests_total"))
	case "gatherers":
		handler := promhttp.HandlerFor(both, promhttp.HandlerOpts{})
		fmt.Print(scrape(handler, "go_goroutines", "rest_client_requests_total"))
	case "continue":
		handler := promhttp.HandlerFor(both, promhttp.HandlerOpts{ErrorHandling: promhttp.ContinueOnError})
		fmt.Print(scrape(handler, "go_goroutines", "rest_client_requests_total"))
	}
}

// scrape requests the metrics page, and returns its status and which of names appear on it.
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

// recordingHooks is both a workqueue.MetricsProvider and a request result hook, and records whether
// client-go has used it in either role.
type recordingHooks struct{ sawQueue, sawRequest bool }

func (h *recordingHooks) Increment(context.Context, string, string, string) { h.sawRequest = true }

func (h *recordingHooks) NewAddsMetric(string) workqueue.CounterMetric {
	h.sawQueue = true
	return noopMetric{}
}

func (*recordingHooks) NewDepthMetric(string) workqueue.GaugeMetric            { return noopMetric{} }
func (*recordingHooks) NewLatencyMetric(string) workqueue.HistogramMetric      { return noopMetric{} }
func (*recordingHooks) NewWorkDurationMetric(string) workqueue.HistogramMetric { return noopMetric{} }
func (*recordingHooks) NewRetriesMetric(string) workqueue.CounterMetric        { return noopMetric{} }
func (*recordingHooks) NewUnfinishedWorkSecondsMetric(string) workqueue.SettableGaugeMetric {
	return noopMetric{}
}
func (*recordingHooks) NewLongestRunningProcessorSecondsMetric(string) workqueue.SettableGaugeMetric {
	return noopMetric{}
}

// noopMetric discards its values.
type noopMetric struct{}

func (noopMetric) Inc()            {}
func (noopMetric) Dec()            {}
func (noopMetric) Set(float64)     {}
func (noopMetric) Observe(float64) {}
