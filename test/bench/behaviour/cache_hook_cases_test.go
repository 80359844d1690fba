// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package behaviour

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/cluster"
)

// Each case runs on controller-runtime (upstream) and on Wherry. o.expect takes a label, the
// observed value and the expected one. Errors are compared by kind, and nil is "ok".

// cacheTransformCases cover the option DefaultTransform.
func cacheTransformCases() []testCase {
	return inArea("cache", []testCase{
		{name: "a transform returns another type", run: transformToOtherType},
		{name: "a transform returns what is no runtime.Object", run: transformToNonObject},
		{name: "a transform looks at the type and kind of metadata", run: transformSeesMetadataKind},
		{name: "a transform is called for one object at a time", run: transformIsNotConcurrent},
	})
}

// transformToOtherType checks that a transform may replace ConfigMaps with their metadata.
func transformToOtherType(t *testing.T, o *outcome) {
	toMetadata := func(m metav1.ObjectMeta) any { return &metav1.PartialObjectMetadata{ObjectMeta: m} }
	expectTransformedType(t, o, toMetadata, "*v1.PartialObjectMetadata")
}

// cacheSummary is what a transform may store: it has metadata, but is no runtime.Object.
type cacheSummary struct{ metav1.ObjectMeta }

// transformToNonObject checks that the result of a transform needs nothing but metadata.
func transformToNonObject(t *testing.T, o *outcome) {
	toSummary := func(m metav1.ObjectMeta) any { return &cacheSummary{m} }
	expectTransformedType(t, o, toSummary, "*behaviour.cacheSummary")
}

// expectTransformedType checks that handlers receive what convert makes of each ConfigMap, and that
// a Get of a ConfigMap fails.
func expectTransformedType(t *testing.T, o *outcome, convert func(metav1.ObjectMeta) any, wantType string) {
	ns := namespaceWithThreeConfigMaps(t)
	c := startCacheIn(t, ns, cache.Options{DefaultTransform: func(in any) (any, error) {
		if cm, ok := in.(*corev1.ConfigMap); ok {
			return convert(cm.ObjectMeta), nil
		}
		return in, nil
	}})
	informer, err := c.GetInformer(t.Context(), &corev1.ConfigMap{})
	must(t, err)

	var addedTypes sequence
	registration, err := informer.AddEventHandler(toolscache.ResourceEventHandlerFuncs{
		AddFunc: func(obj any) { addedTypes.add(fmt.Sprintf("%T", obj)) },
	})
	must(t, err)
	within(timeout, registration.HasSynced)

	o.expect(t, "added", &addedTypes, wantType+", "+wantType+", "+wantType)
	o.expect(t, "get", c.Get(t.Context(), objectKey(ns, "a"), &corev1.ConfigMap{}), "error")
}

// transformSeesMetadataKind checks that a metadata read passes a PartialObjectMetadata with its
// kind through the transform, even if the full objects are cached too.
func transformSeesMetadataKind(t *testing.T, o *outcome) {
	annotateWithKind := func(in any) (any, error) {
		if m, ok := in.(*metav1.PartialObjectMetadata); ok && m.Annotations == nil {
			m.Annotations = map[string]string{"kind": m.Kind}
		}
		return in, nil
	}
	ns := namespaceWithThreeConfigMaps(t)
	c := startCacheIn(t, ns, cache.Options{DefaultTransform: annotateWithKind})
	key, metadata := objectKey(ns, "a"), metadataForm.newObject()

	must(t, c.Get(t.Context(), key, metadata))
	o.expect(t, "alone", metadata.GetAnnotations(), "map[kind:ConfigMap]")

	must(t, c.RemoveInformer(t.Context(), metadata))
	must(t, c.Get(t.Context(), key, &corev1.ConfigMap{}))
	must(t, c.Get(t.Context(), key, metadata))
	o.expect(t, "beside typed objects", metadata.GetAnnotations(), "map[kind:ConfigMap]")
}

// transformIsNotConcurrent checks that a transform needs no lock, even if several workers read
// their own writes while the watch is busy with it.
func transformIsNotConcurrent(t *testing.T, o *outcome) {
	var activeCalls atomic.Int32
	var overlapped atomic.Bool
	slowTransform := func(in any) (any, error) {
		if activeCalls.Add(1) > 1 {
			overlapped.Store(true)
		}
		time.Sleep(100 * time.Millisecond)
		activeCalls.Add(-1)
		return in, nil
	}
	ns := namespace(t)
	cl, err := cluster.New(server, func(opts *cluster.Options) {
		opts.Client.Cache = &client.CacheOptions{EnableReadYourWritesConsistency: new(true)}
		opts.Cache.DefaultNamespaces = map[string]cache.Config{ns: {}}
		opts.Cache.DefaultTransform = slowTransform
	})
	must(t, err)
	ctx := contextWithTimeout(t)
	stop := runInBackground(t, cl.Start)
	defer stop()
	cl.GetCache().WaitForCacheSync(ctx)
	must(t, cl.GetClient().List(ctx, &corev1.ConfigMapList{})) // starts the informer

	const workerCount = 4
	var workers sync.WaitGroup
	var results counter
	for n := range workerCount {
		workers.Go(func() {
			cm := newConfigMap(ns, fmt.Sprint("m", n), nil)
			results.add(verdict(cl.GetClient().Create(ctx, cm)))
			results.add(verdict(cl.GetClient().Get(ctx, client.ObjectKeyFromObject(cm), cm)))
		})
	}
	workers.Wait()

	o.expect(t, "calls that worked", results.of("ok"), 2*workerCount)
	o.expect(t, "overlapped", overlapped.Load(), false)
}

// cacheNewInformerCases cover the option NewInformer, with which a program builds the informers
// itself.
func cacheNewInformerCases() []testCase {
	return inArea("cache", []testCase{
		{name: "NewInformer sets a watch error handler", run: customInformerErrorHandler},
		{name: "NewInformer adds the index of a field", run: customInformerIndex},
		{name: "NewInformer with its own ListWatch gets the transform", run: customListWatchIsTransformed},
		{name: "NewInformer lists at once", run: listInsideNewInformer},
	})
}

// customInformerErrorHandler checks that the cache does not replace the informer's error handler.
func customInformerErrorHandler(t *testing.T, o *outcome) {
	var called atomic.Bool
	newInformer := func(
		lw toolscache.ListerWatcher, obj runtime.Object, resync time.Duration, indexers toolscache.Indexers,
	) toolscache.SharedIndexInformer {
		informer := toolscache.NewSharedIndexInformer(lw, obj, resync, indexers)
		must(t, informer.SetWatchErrorHandler(func(*toolscache.Reflector, error) { called.Store(true) }))
		return informer
	}
	c := running(t, asConfigMapReaderIn(t, server, namespace(t)), cache.Options{NewInformer: newInformer})

	// This user may not list Secrets.
	_, err := c.GetInformer(t.Context(), &corev1.Secret{}, cache.BlockUntilSynced(false))
	must(t, err)

	o.expect(t, "called", within(20*time.Second, called.Load), true)
}

// customInformerIndex checks that List uses an index whose name and keys have the format of
// controller-runtime's IndexField.
func customInformerIndex(t *testing.T, o *outcome) {
	newInformer := func(
		lw toolscache.ListerWatcher, obj runtime.Object, resync time.Duration, indexers toolscache.Indexers,
	) toolscache.SharedIndexInformer {
		indexers["field:x"] = func(item any) ([]string, error) {
			cm := item.(client.Object)
			value := cm.GetLabels()["x"]
			return []string{cm.GetNamespace() + "/" + value, "__all_namespaces/" + value}, nil
		}
		return toolscache.NewSharedIndexInformer(lw, obj, resync, indexers)
	}
	ns := namespaceWithThreeConfigMaps(t) // a and b have the label x=1
	c := startCacheIn(t, ns, cache.Options{NewInformer: newInformer})

	for _, scope := range []string{metav1.NamespaceAll, ns} {
		var list corev1.ConfigMapList
		err := c.List(t.Context(), &list, client.InNamespace(scope), client.MatchingFields{"x": "1"})
		o.expect(t, "list", err, "ok")
		o.expect(t, "items", named(list.Items), "[a b]")
	}
}

// customListWatchIsTransformed checks that the transform applies even if the informer ignores the
// ListerWatcher of the cache.
func customListWatchIsTransformed(t *testing.T, o *outcome) {
	ns := namespaceWithThreeConfigMaps(t)
	dropData := func(in any) (any, error) {
		in.(*corev1.ConfigMap).Data = nil
		return in, nil
	}
	newInformer := func(
		lw toolscache.ListerWatcher, obj runtime.Object, resync time.Duration, indexers toolscache.Indexers,
	) toolscache.SharedIndexInformer {
		custom := toolscache.NewListWatchFromClient(truth.CoreV1().RESTClient(), "configmaps", ns, fields.Everything())
		return toolscache.NewSharedIndexInformer(custom, obj, resync, indexers)
	}
	c := startCacheIn(t, ns, cache.Options{DefaultTransform: dropData, NewInformer: newInformer})

	var cm corev1.ConfigMap
	o.expect(t, "get", c.Get(t.Context(), objectKey(ns, "a"), &cm), "ok")
	o.expect(t, "data", cm.Data, "map[]")
	o.expect(t, "kind", cm.Kind, "ConfigMap")
}

// listInsideNewInformer checks the arguments of NewInformer: the example object has the requested
// type, and the ListerWatcher returns pages of that type before the cache has started.
func listInsideNewInformer(t *testing.T, o *outcome) {
	ns := namespace(t)
	configMap(t, ns, "a", nil)
	configMap(t, ns, "b", nil)
	var wantType, wantKind string // set by the loop below
	expectFirstPage := func(lw toolscache.ListerWatcher) {
		result, err := toolscache.ToListerWithContext(lw).ListWithContext(t.Context(), metav1.ListOptions{Limit: 1})
		must(t, err)
		list := result.(client.ObjectList)
		got := fmt.Sprintf("%T %s, has more: %v, has a version: %v",
			list, items(t, list), list.GetContinue() != "", list.GetResourceVersion() != "")
		o.expect(t, "list", got, wantType+"List [a], has more: true, has a version: true")
	}
	newInformer := func(
		lw toolscache.ListerWatcher, obj runtime.Object, resync time.Duration, indexers toolscache.Indexers,
	) toolscache.SharedIndexInformer {
		kind := obj.GetObjectKind().GroupVersionKind().Kind
		o.expect(t, "example", fmt.Sprintf("%T %q", obj, kind), fmt.Sprintf("%s %q", wantType, wantKind))
		o.expectNoPanic(t, "call", func() { expectFirstPage(lw) })
		return toolscache.NewSharedIndexInformer(lw, obj, resync, indexers)
	}
	c, err := cache.New(server, cache.Options{DefaultNamespaces: map[string]cache.Config{ns: {}}, NewInformer: newInformer})
	must(t, err)

	for _, form := range forms {
		requested := form.newObject()
		wantType = fmt.Sprintf("%T", requested)
		wantKind = requested.GetObjectKind().GroupVersionKind().Kind
		_, err := c.GetInformer(t.Context(), requested)
		must(t, err)
	}
}
