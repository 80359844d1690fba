// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Command busy repeats one read, or handles a burst of events, and reports the cost of one read
// or event. It runs against the replay server of the benchmark.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"net/http"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/api/meta/testrestmapper"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/client-go/rest"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log/zap"
	metricsserver "sigs.k8s.io/controller-runtime/pkg/metrics/server"

	"github.com/wherry-dev/wherry/test/bench/internal/probe"
	"github.com/wherry-dev/wherry/test/bench/internal/workload"
)

// warmUpReads is how often a read runs before it is measured.
const warmUpReads = 10

// The numbers of objects on the server.
const (
	pods  = 5000
	nodes = 500
)

func main() {
	if err := run(context.Background()); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context) error {
	options := ctrl.Options{
		Scheme:  workload.Scheme(),
		Metrics: metricsserver.Options{BindAddress: "0"},
	}
	// The replay server has no discovery.
	options.MapperProvider = func(*rest.Config, *http.Client) (meta.RESTMapper, error) {
		return testrestmapper.TestOnlyStaticRESTMapper(options.Scheme), nil
	}

	server := flag.String("server", "", "the URL of the server")
	name := flag.String("case", "", "what to measure")
	flag.Func("options", "cache.Options as JSON", probe.Setter(&options.Cache))
	flag.Parse()

	ctrl.SetLogger(zap.New())
	mgr, err := ctrl.NewManager(&rest.Config{Host: *server, QPS: -1}, options)
	if err != nil {
		return err
	}

	var figures probe.Figures
	switch *name {
	case "owns", "watches":
		figures, err = measureEvents(ctx, mgr, *server, *name == "owns")
	case "start":
		figures, err = measureStart(ctx, mgr)
	default:
		figures, err = measureReads(ctx, mgr, *name)
	}
	if err != nil {
		return err
	}
	return figures.Report()
}

// start starts a manager, which runs until the process ends.
func start(ctx context.Context, mgr ctrl.Manager) {
	go func() { log.Fatal(mgr.Start(ctx)) }()
	<-mgr.Elected()
}

// A readCase is a read, and how often to repeat it for a measurable CPU time.
type readCase struct {
	times int
	do    func() error
}

// readCases returns the reads by the value of -case.
func readCases(ctx context.Context, c client.Client) (map[string]readCase, error) {
	listExpecting := func(want int, list client.ObjectList, opts ...client.ListOption) error {
		if err := c.List(ctx, list, opts...); err != nil {
			return err
		}
		if got := meta.LenList(list); got != want {
			return fmt.Errorf("the list has %d items, want %d", got, want)
		}
		return nil
	}
	twoGroups, err := labels.Parse(workload.Group + " in (3,250)") // of ten pods each
	if err != nil {
		return nil, err
	}
	appKey := client.ObjectKeyFromObject(workload.NewApp(0))
	largeKey := client.ObjectKey{Namespace: "default", Name: workload.Large}

	return map[string]readCase{
		"shared pods": {times: 60, do: func() error {
			return listExpecting(pods, &corev1.PodList{}, client.UnsafeDisableDeepCopy)
		}},
		"shared nodes": {times: 1000, do: func() error {
			return listExpecting(nodes, &corev1.NodeList{}, client.UnsafeDisableDeepCopy)
		}},
		"nodes": {times: 150, do: func() error {
			return listExpecting(nodes, &corev1.NodeList{})
		}},
		"in": {times: 1000, do: func() error {
			return listExpecting(20, &corev1.PodList{}, client.MatchingLabelsSelector{Selector: twoGroups})
		}},
		"large": {times: 200_000, do: func() error {
			return c.Get(ctx, largeKey, &corev1.ConfigMap{})
		}},
		"app": {times: 50_000, do: func() error {
			return c.Get(ctx, appKey, &workload.App{})
		}},
	}, nil
}

// measureReads returns the cost of one read from a warm cache.
func measureReads(ctx context.Context, mgr ctrl.Manager, name string) (probe.Figures, error) {
	start(ctx, mgr)
	cases, err := readCases(ctx, mgr.GetClient())
	if err != nil {
		return nil, err
	}
	read, found := cases[name]
	if !found {
		return nil, fmt.Errorf("unknown case %q", name)
	}

	for range warmUpReads {
		err = errors.Join(err, read.do())
	}
	figures, readErr := probe.Cost(read.times, func(int) error { return read.do() })
	return figures, errors.Join(err, readErr)
}

// measureEvents returns the cost of one pod event. It measures from the start of the burst until
// the owner of its last pod is reconciled. The controller watches pods with Owns, or else with
// watchPods.
func measureEvents(ctx context.Context, mgr ctrl.Manager, server string, owns bool) (probe.Figures, error) {
	w := newWatcher()
	builder := ctrl.NewControllerManagedBy(mgr).For(&appsv1.ReplicaSet{})
	if owns {
		builder.Owns(&corev1.Pod{})
	} else if err := w.watchPods(ctx, mgr, builder); err != nil {
		return nil, err
	}
	if err := builder.Complete(w); err != nil {
		return nil, err
	}
	start(ctx, mgr)
	w.awaitIdle()

	figures, err := probe.Cost(1, func(int) error {
		resp, err := http.Post(server+workload.BurstPath, "", nil)
		if err != nil {
			return err
		}
		<-w.lastOwnerReconciled
		return resp.Body.Close()
	})
	for unit := range figures {
		figures[unit] /= workload.Burst
	}
	return figures, err
}

// measureStart measures from the start of the manager until its first reconciles are over, for
// each pod.
func measureStart(ctx context.Context, mgr ctrl.Manager) (probe.Figures, error) {
	w := newWatcher()
	builder := ctrl.NewControllerManagedBy(mgr).For(&appsv1.ReplicaSet{})
	err := errors.Join(w.watchPods(ctx, mgr, builder), builder.Complete(w))
	if err != nil {
		return nil, err
	}
	figures, err := probe.Cost(1, func(int) error {
		start(ctx, mgr)
		w.awaitIdle()
		return nil
	})
	for unit := range figures {
		figures[unit] /= pods
	}
	return figures, err
}
