// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Command busy repeats one read, or handles a burst of events, and reports the cost of one.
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

// warmUp is how often a read runs before it is measured.
const warmUp = 10

// pods is the number of pods on the server.
const pods = 5000

func main() {
	if err := run(context.Background()); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context) error {
	options := ctrl.Options{Scheme: workload.Scheme(), Metrics: metricsserver.Options{BindAddress: "0"}}
	options.MapperProvider = func(*rest.Config, *http.Client) (meta.RESTMapper, error) {
		return testrestmapper.TestOnlyStaticRESTMapper(options.Scheme), nil
	}
	server, name := flag.String("server", "", "the URL of the server"), flag.String("case", "", "what to measure")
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

func measureReads(ctx context.Context, mgr ctrl.Manager, name string) (probe.Figures, error) {
	start(ctx, mgr)
	c := mgr.GetClient()
	list := func(list client.ObjectList, want int, opts ...client.ListOption) error {
		if err := c.List(ctx, list, opts...); err != nil || meta.LenList(list) == want {
			return err
		}
		return fmt.Errorf("the list has %d items, want %d", meta.LenList(list), want)
	}
	in, err := labels.Parse(workload.Group + " in (3,250)")
	if err != nil {
		return nil, err
	}
	app := client.ObjectKeyFromObject(workload.NewApp(0))
	read, found := map[string]struct {
		times int
		do    func() error
	}{
		"shared pods":  {60, func() error { return list(&corev1.PodList{}, pods, client.UnsafeDisableDeepCopy) }},
		"shared nodes": {1000, func() error { return list(&corev1.NodeList{}, 500, client.UnsafeDisableDeepCopy) }},
		"nodes":        {150, func() error { return list(&corev1.NodeList{}, 500) }},
		"in":           {1000, func() error { return list(&corev1.PodList{}, 20, client.MatchingLabelsSelector{Selector: in}) }},
		"large": {200_000, func() error {
			return c.Get(ctx, client.ObjectKey{Namespace: "default", Name: workload.Large}, &corev1.ConfigMap{})
		}},
		"app": {50_000, func() error { return c.Get(ctx, app, &workload.App{}) }},
	}[name]
	if !found {
		return nil, fmt.Errorf("unknown case %q", name)
	}
	for range warmUp {
		err = errors.Join(err, read.do())
	}
	figures, readErr := probe.Cost(read.times, func(int) error { return read.do() })
	return figures, errors.Join(err, readErr)
}

// measureEvents measures from the start of the burst until the owner of its last pod is reconciled.
func measureEvents(ctx context.Context, mgr ctrl.Manager, server string, owns bool) (probe.Figures, error) {
	w := newWatcher()
	b := ctrl.NewControllerManagedBy(mgr).For(&appsv1.ReplicaSet{})
	if owns {
		b.Owns(&corev1.Pod{})
	} else if err := w.watchPods(ctx, mgr, b); err != nil {
		return nil, err
	}
	if err := b.Complete(w); err != nil {
		return nil, err
	}
	start(ctx, mgr)
	w.awaitRest()
	figures, err := probe.Cost(1, func(int) error {
		answer, err := http.Post(server+workload.BurstPath, "", nil)
		if err != nil {
			return err
		}
		<-w.last
		return answer.Body.Close()
	})
	for unit := range figures {
		figures[unit] /= workload.Burst
	}
	return figures, err
}

// measureStart measures from the start of the manager until its first reconciles are over, for each pod.
func measureStart(ctx context.Context, mgr ctrl.Manager) (probe.Figures, error) {
	w := newWatcher()
	b := ctrl.NewControllerManagedBy(mgr).For(&appsv1.ReplicaSet{})
	err := errors.Join(w.watchPods(ctx, mgr, b), b.Complete(w))
	if err != nil {
		return nil, err
	}
	figures, err := probe.Cost(1, func(int) error {
		start(ctx, mgr)
		w.awaitRest()
		return nil
	})
	for unit := range figures {
		figures[unit] /= pods
	}
	return figures, err
}
