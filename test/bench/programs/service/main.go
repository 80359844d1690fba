// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Command service is examples/service without its controller: it answers HTTP requests from a
// cache of all pods. It reports its memory after one request.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"net"
	"net/http"

	"github.com/prometheus/client_golang/prometheus/promhttp"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/config"
	"sigs.k8s.io/controller-runtime/pkg/cluster"
	"sigs.k8s.io/controller-runtime/pkg/metrics"

	"github.com/wherry-dev/wherry/test/bench/internal/probe"
)

func main() {
	err := run(context.Background())
	if err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context) error {
	c, err := cluster.New(config.GetConfigOrDie())
	if err != nil {
		return err
	}
	go func() { log.Fatal(c.Start(ctx)) }() // runs until the process ends, like the server
	c.GetCache().WaitForCacheSync(ctx)

	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	mux := http.NewServeMux()
	mux.Handle("GET /pods/{namespace}", podPhases{c.GetClient()})
	mux.Handle("GET /metrics", promhttp.HandlerFor(metrics.Registry, promhttp.HandlerOpts{}))
	go func() { log.Fatal(http.Serve(listener, mux)) }()

	// Ask the service about an arbitrary pod, because the first request is what fills the cache.
	var first corev1.PodList
	err = c.GetAPIReader().List(ctx, &first, client.Limit(1))
	if err != nil {
		return err
	}
	if len(first.Items) == 0 {
		return errors.New("the cluster has no pods")
	}
	err = checkServiceKnows(&first.Items[0], listener.Addr())
	if err != nil {
		return err
	}
	return probe.Figures{probe.Heap: probe.LiveHeap() / 1e6}.Report()
}

// checkServiceKnows verifies that the service at address reports the phase of pod.
func checkServiceKnows(pod *corev1.Pod, address net.Addr) error {
	resp, err := http.Get(fmt.Sprintf("http://%s/pods/%s", address, pod.Namespace))
	if err != nil {
		return err
	}

	var phases map[string]corev1.PodPhase
	err = errors.Join(json.NewDecoder(resp.Body).Decode(&phases), resp.Body.Close())
	if err != nil {
		return fmt.Errorf("reading the answer (%s): %w", resp.Status, err)
	}
	if phases[pod.Name] != pod.Status.Phase {
		return fmt.Errorf("the answer (%s) lacks the phase of pod %s", resp.Status, pod.Name)
	}
	return nil
}

// podPhases serves the phase of each pod in a namespace, as JSON.
type podPhases struct{ reader client.Reader }

func (p podPhases) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var pods corev1.PodList
	err := p.reader.List(r.Context(), &pods, client.InNamespace(r.PathValue("namespace")))
	if err != nil {
		log.Fatal(err)
	}

	phases := map[string]corev1.PodPhase{}
	for _, pod := range pods.Items {
		phases[pod.Name] = pod.Status.Phase
	}
	_ = json.NewEncoder(w).Encode(phases) // checkServiceKnows notices a failure
}
