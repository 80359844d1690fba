// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Command reads caches one kind of the workload, reads it, and reports the cost for each object.
package main

import (
	"context"
	"errors"
	"flag"
	"log"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log/zap"
	metricsserver "sigs.k8s.io/controller-runtime/pkg/metrics/server"

	"github.com/wherry-dev/wherry/test/bench/internal/probe"
	"github.com/wherry-dev/wherry/test/bench/internal/workload"
)

// passes is how often each object is read: often enough that the reads pay for collecting their garbage.
const passes = 3

func main() {
	if err := run(context.Background()); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context) error {
	options := ctrl.Options{Scheme: workload.Scheme(), Metrics: metricsserver.Options{BindAddress: "0"}}
	apps := flag.Bool("apps", false, "read Apps instead of pods")
	strip := flag.Bool("strip", false, "drop managedFields")
	flag.Func("options", "cache.Options as JSON", probe.Setter(&options.Cache))
	flag.Parse()
	if *strip {
		options.Cache.DefaultTransform = cache.TransformStripManagedFields()
	}
	ctrl.SetLogger(zap.New())
	mgr, err := ctrl.NewManager(ctrl.GetConfigOrDie(), options)
	if err != nil {
		return err
	}
	go func() { log.Fatal(mgr.Start(ctx)) }() // runs until the process ends
	<-mgr.Elected()
	// Another kind pays for the connection and for discovery.
	if _, err := mgr.GetCache().GetInformer(ctx, &corev1.Namespace{}); err != nil {
		return err
	}
	if *apps {
		return measure(ctx, mgr, &workload.App{}, func() client.ObjectList { return &workload.AppList{} })
	}
	return measure(ctx, mgr, &corev1.Pod{}, func() client.ObjectList { return &corev1.PodList{} })
}

func measure(ctx context.Context, mgr ctrl.Manager, obj client.Object, newList func() client.ObjectList) error {
	c, empty := mgr.GetClient(), probe.LiveHeap()
	fill, err := probe.Each(1, func(int) error {
		_, err := mgr.GetCache().GetInformer(ctx, obj)
		return err
	})
	if err != nil {
		return err
	}
	heap, all := probe.LiveHeap()-empty, newList()
	if err := c.List(ctx, all); err != nil {
		return err
	}
	var keys []client.ObjectKey
	templates := map[string]bool{}
	err = meta.EachListItem(all, func(item runtime.Object) error {
		o := item.(client.Object)
		keys, templates[o.GetLabels()[workload.Template]] = append(keys, client.ObjectKeyFromObject(o)), true
		return nil
	})
	get, getErr := probe.Each(passes*len(keys), func(i int) error { return c.Get(ctx, keys[i%len(keys)], obj) })
	list, listErr := probe.Each(passes, func(int) error { return c.List(ctx, newList()) })
	byLabel, labelErr := probe.Each(passes, func(int) (err error) {
		for name := range templates {
			err = errors.Join(err, c.List(ctx, newList(), client.MatchingLabels{workload.Template: name}))
		}
		return err
	})
	if err := errors.Join(err, getErr, listErr, labelErr); err != nil {
		return err
	}
	n := float64(len(keys))
	return probe.Figures{probe.PerObject: heap / n / 1e3, probe.Fill: fill / n, probe.Get: get, probe.List: list / n, probe.ByLabel: byLabel / n}.Report()
}
