// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"encoding/json"
	"log/slog"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/manager/metrics"
)

// serve handles HTTP requests until ctx ends, and then gives in-flight requests 20 seconds to
// finish.
func serve(ctx context.Context, address string, reader client.Reader) error {
	mux := http.NewServeMux() // http.DefaultServeMux would also serve /debug/
	mux.Handle("GET /pods/{namespace}", podPhases{reader})

	// Both registries contain the Go and process metrics, so let ContinueOnError skip duplicates.
	both := prometheus.Gatherers{prometheus.DefaultGatherer, metrics.Registry}
	options := promhttp.HandlerOpts{ErrorHandling: promhttp.ContinueOnError}
	mux.Handle("GET /metrics", promhttp.HandlerFor(both, options))

	server := &http.Server{Addr: address, Handler: mux, ReadHeaderTimeout: 10 * time.Second}
	failed := make(chan error, 1)
	slog.Info("Serving", "address", address)
	go func() { failed <- server.ListenAndServe() }()

	select {
	case err := <-failed:
		return err
	case <-ctx.Done():
	}

	// ctx has ended, so the shutdown needs a context of its own.
	grace, cancel := context.WithTimeout(context.WithoutCancel(ctx), 20*time.Second)
	defer cancel()
	return server.Shutdown(grace)
}

// podPhases responds with the phase of each pod in a namespace. It reads from the cache, so it
// sends no request to the API server.
type podPhases struct{ reader client.Reader }

func (p podPhases) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var pods corev1.PodList
	inNamespace := client.InNamespace(r.PathValue("namespace"))
	if err := p.reader.List(r.Context(), &pods, inNamespace); err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}

	phases := map[string]corev1.PodPhase{}
	for _, pod := range pods.Items {
		phases[pod.Name] = pod.Status.Phase
	}

	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(phases) // fails only if the caller has gone
}
