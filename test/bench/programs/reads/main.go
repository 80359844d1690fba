// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Command reads caches one of the workload's kinds, reads it, and reports the cost per object.
package main

import (
	"context"
	"errors"
	"flag"
	"log"

	corev1 "k8s.io/api/core/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	toolscache "k8s.io/client-go/tools/cache"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log/zap"
	metricsserver "sigs.k8s.io/controller-runtime/pkg/metrics/server"

	"github.com/wherry-dev/wherry/test/bench/internal/probe"
	"github.com/wherry-dev/wherry/test/bench/internal/workload"
)

// passes is how many times each object is read. It is high enough for the measured time to include
// garbage collection.
const passes = 3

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
	apps := flag.Bool("apps", false, "read Apps instead of pods")
	asUnstructured := flag.Bool("unstructured", false, "read Apps as unstructured objects instead of pods")
	crds := flag.Bool("crds", false, "read CustomResourceDefinitions instead of pods")
	withHandler := flag.Bool("handler", false, "fill the cache with an event handler")
	strip := flag.Bool("strip", false, "drop managedFields")
	flag.Func("options", "cache.Options as JSON", probe.Setter(&options.Cache))
	flag.Parse()
	if *strip {
		options.Cache.DefaultTransform = cache.TransformStripManagedFields()
	}
	if *asUnstructured {
		options.Client.Cache = &client.CacheOptions{Unstructured: true}
	}
	if *crds {
		if err := apiextensionsv1.AddToScheme(options.Scheme); err != nil {
			return err
		}
	}

	ctrl.SetLogger(zap.New())
	mgr, err := ctrl.NewManager(ctrl.GetConfigOrDie(), options)
	if err != nil {
		return err
	}
	go func() { log.Fatal(mgr.Start(ctx)) }() // runs until the process ends
	<-mgr.Elected()

	// Cache another kind first, so that connecting and discovery are not measured.
	if _, err := mgr.GetCache().GetInformer(ctx, &corev1.Namespace{}); err != nil {
		return err
	}

	var obj client.Object
	var newList func() client.ObjectList
	switch {
	case *apps:
		obj, newList = &workload.App{}, func() client.ObjectList { return &workload.AppList{} }
	case *asUnstructured:
		obj, newList = workload.UnstructuredApp(), newUnstructuredList
	case *crds:
		obj = &apiextensionsv1.CustomResourceDefinition{}
		newList = func() client.ObjectList { return &apiextensionsv1.CustomResourceDefinitionList{} }
	default:
		obj, newList = &corev1.Pod{}, func() client.ObjectList { return &corev1.PodList{} }
	}
	return measure(ctx, mgr, obj, newList, *withHandler)
}

func newUnstructuredList() client.ObjectList {
	list := &unstructured.UnstructuredList{}
	list.SetGroupVersionKind(workload.GroupVersion.WithKind("AppList"))
	return list
}

// fillWithHandler waits until the cache has synced the kind of obj and a handler has received every
// object. Like a controller's, the handler is added before the first objects arrive.
func fillWithHandler(ctx context.Context, mgr ctrl.Manager, obj client.Object) error {
	informer, err := mgr.GetCache().GetInformer(ctx, obj, cache.BlockUntilSynced(false))
	if err != nil {
		return err
	}

	registration, err := informer.AddEventHandler(toolscache.ResourceEventHandlerFuncs{AddFunc: func(any) {}})
	if err != nil {
		return err
	}
	<-registration.HasSyncedChecker().Done()
	return nil
}

// measure fills the cache with the kind of obj, and reads all objects with Get, with List, and
// with Lists by label. It reports each cost divided by the number of objects.
func measure(ctx context.Context, mgr ctrl.Manager, obj client.Object, newList func() client.ObjectList, withHandler bool) error {
	c := mgr.GetClient()
	heapBefore := probe.LiveHeap()
	fillTime, err := probe.Each(1, func(int) error {
		if withHandler {
			return fillWithHandler(ctx, mgr, obj)
		}
		_, err := mgr.GetCache().GetInformer(ctx, obj)
		return err
	})
	if err != nil {
		return err
	}
	heap := probe.LiveHeap() - heapBefore

	// Collect the keys and label values that the reads need in order to cover every object.
	all := newList()
	if err := c.List(ctx, all); err != nil {
		return err
	}
	var keys []client.ObjectKey
	templates := map[string]bool{}
	err = meta.EachListItem(all, func(item runtime.Object) error {
		o := item.(client.Object)
		keys = append(keys, client.ObjectKeyFromObject(o))
		templates[o.GetLabels()[workload.Template]] = true
		return nil
	})

	getTime, getErr := probe.Each(passes*len(keys), func(i int) error {
		return c.Get(ctx, keys[i%len(keys)], obj)
	})
	listTime, listErr := probe.Each(passes, func(int) error { return c.List(ctx, newList()) })
	byLabelTime, labelErr := probe.Each(passes, func(int) (err error) {
		for name := range templates {
			err = errors.Join(err, c.List(ctx, newList(), client.MatchingLabels{workload.Template: name}))
		}
		return err
	})
	if err := errors.Join(err, getErr, listErr, labelErr); err != nil {
		return err
	}

	objects := float64(len(keys))
	return probe.Figures{
		probe.PerObject: heap / objects / 1e3,
		probe.Fill:      fillTime / objects,
		probe.Get:       getTime,
		probe.List:      listTime / objects,
		probe.ByLabel:   byLabelTime / objects,
	}.Report()
}
