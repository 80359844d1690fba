// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Command busy repeats one read or handles a burst of events, and reports the cost per read or
// event. The -case flag selects which. It runs against the benchmark's replay server, a fake API
// server that sends prepared lists and events (see test/bench/replay.go).
package main

import (
	"context"
	"errors"
	"flag"
	"log"
	"net/http"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/api/meta/testrestmapper"
	"k8s.io/client-go/rest"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/log/zap"
	metricsserver "sigs.k8s.io/controller-runtime/pkg/metrics/server"

	"github.com/wherry-dev/wherry/test/bench/internal/probe"
	"github.com/wherry-dev/wherry/test/bench/internal/workload"
)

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

	switch *name {
	case "debug page":
		options.PprofBindAddress = "127.0.0.1:0"
	case "late handler":
		if err := apiextensionsv1.AddToScheme(options.Scheme); err != nil {
			return err
		}
	case "resync":
		options.Cache.SyncPeriod = new(resyncPeriod)
	case "concurrent rules":
		options.Cache.DefaultNamespaces = map[string]cache.Config{workload.Rules: {}}
	case "scrape":
		options.Cache.DefaultNamespaces = map[string]cache.Config{}
		for i := range workload.Tenants {
			options.Cache.DefaultNamespaces[workload.TenantName(i)] = cache.Config{}
		}
	}

	ctrl.SetLogger(zap.New())
	mgr, err := ctrl.NewManager(&rest.Config{Host: *server, QPS: -1}, options)
	if err != nil {
		return err
	}

	figures, err := measure(ctx, mgr, *server, *name)
	if err != nil {
		return err
	}

	peak, err := probe.PeakMemory()
	if err != nil {
		return err
	}
	figures[probe.Peak] = peak / 1e6
	figures[probe.Heap] = probe.LiveHeap() / 1e6
	return figures.Report()
}

// measure runs the case that the -case flag names, and returns its cost.
func measure(ctx context.Context, mgr ctrl.Manager, server, name string) (probe.Figures, error) {
	switch name {
	case "owns", "debug page", "watches":
		return measureEvents(ctx, mgr, server, name != "watches")
	case "app events":
		return measureAppEvents(ctx, mgr, server, &workload.App{})
	case "unstructured events":
		return measureAppEvents(ctx, mgr, server, workload.UnstructuredApp())
	case "late handler":
		return measureLateHandler(ctx, mgr)
	case "start":
		return measureStart(ctx, mgr)
	case "first list":
		return measureFirstList(ctx, mgr)
	case "first by field and label":
		return measureFirstMarkedList(ctx, mgr)
	case "field and label":
		return measureOccasionalMarkedList(ctx, mgr)
	case "concurrent apps":
		return measureConcurrentLists(ctx, mgr, &workload.App{})
	case "concurrent rules":
		return measureConcurrentLists(ctx, mgr, workload.UnstructuredApp())
	case "relist":
		return measureRelist(ctx, mgr, server)
	case "resync":
		return measureResync(ctx, mgr)
	default:
		return measureReads(ctx, mgr, name)
	}
}

// start starts a manager, which runs until the process ends.
func start(ctx context.Context, mgr ctrl.Manager) {
	go func() { log.Fatal(mgr.Start(ctx)) }()
	<-mgr.Elected()
}

// measureEvents returns the cost of one pod event, measured from the start of the burst until the
// owner of its last pod is reconciled. The controller watches pods with Owns if owns is set, and
// with watchPods otherwise.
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
	return measureBurst(w, server, workload.Burst)
}

// measureBurst asks the server to send its burst of events, waits until the last one has been
// reconciled, and returns the cost per event.
func measureBurst(w *watcher, server string, events float64) (probe.Figures, error) {
	figures, err := probe.Cost(1, func(int) error {
		resp, err := http.Post(server+workload.BurstPath, "", nil)
		if err != nil {
			return err
		}
		<-w.lastOwnerReconciled
		return resp.Body.Close()
	})
	for unit := range figures {
		figures[unit] /= events
	}
	return figures, err
}

// measureStart returns the cost per pod of starting the manager and running its initial reconciles.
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
