// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package behaviour

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	corelisters "k8s.io/client-go/listers/core/v1"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/cache/informertest"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Each case runs on controller-runtime (upstream) and on Wherry. o.expect takes a label, the
// observed value and the expected one. Errors are compared by kind, and nil is "ok".

// cacheLifeCases cover the informers of a cache from their start to their removal.
func cacheLifeCases() []testCase {
	return inArea("cache", []testCase{
		{name: "the typed informer is removed beside the metadata one", run: removeTypedInformer},
		{name: "the metadata informer is removed beside the typed one", run: removeMetadataInformer},
		{name: "a handler is removed from another informer", run: removeUnknownHandler},
		{name: "a second start", run: cacheStartedTwice},
		{name: "other errors of a read before the start", run: readErrorsBeforeStart},
		{name: "a cache that was stopped before it had synced", run: stoppedBeforeSync},
		{name: "the type that a watch error handler is told", run: watchErrorTypeDescription},
		{name: "fake informers take any index", run: fakeInformersAcceptIndexes},
		{name: "client-go's listers and indexes", run: informerWorksWithClientGo},
		{name: "TypeMeta in events", run: kindsInEvents,
			why: "typed objects in events have their TypeMeta"},
	})
}

// removeTypedInformer checks that the metadata informer of a kind outlives the typed one.
func removeTypedInformer(t *testing.T, o *outcome) {
	expectIndependentRemoval(t, o, typedForm, metadataForm)
}

// removeMetadataInformer checks the reverse.
func removeMetadataInformer(t *testing.T, o *outcome) {
	expectIndependentRemoval(t, o, metadataForm, typedForm)
}

// expectIndependentRemoval watches ConfigMaps both typed and as metadata, and checks that removing
// one informer stops only that one.
func expectIndependentRemoval(t *testing.T, o *outcome, removed, kept form) {
	ns := namespaceWithThreeConfigMaps(t)
	c := startCacheIn(t, ns, cache.Options{})
	informers := map[string]cache.Informer{}
	var addEvents counter
	for _, form := range []form{typedForm, metadataForm} {
		informer, err := c.GetInformer(t.Context(), form.newObject())
		must(t, err)
		informers[form.name] = informer
		_, err = informer.AddEventHandler(toolscache.ResourceEventHandlerFuncs{
			AddFunc: func(any) { addEvents.add(form.name) },
		})
		must(t, err)
		within(timeout, func() bool { return addEvents.of(form.name) == 3 })
	}

	o.expect(t, "remove", c.RemoveInformer(t.Context(), removed.newObject()), "ok")
	o.expect(t, "stopped", within(10*time.Second, informers[removed.name].IsStopped), true)
	o.expect(t, "the other is stopped", informers[kept.name].IsStopped(), false)

	// Only the remaining informer sees a fourth ConfigMap.
	configMap(t, ns, "d", nil)
	sawFourth := within(timeout, func() bool { return addEvents.of(kept.name) == 4 })
	o.expect(t, "the other gets events", sawFourth, true)
	o.expect(t, "added", fmt.Sprint(addEvents.of(removed.name), " and ", addEvents.of(kept.name)), "3 and 4")
}

// removeUnknownHandler checks that an informer ignores the registration of another one.
func removeUnknownHandler(t *testing.T, o *outcome) {
	c := running(t, server, cache.Options{})
	one, err := c.GetInformer(t.Context(), &corev1.LimitRange{})
	must(t, err)
	other, err := c.GetInformer(t.Context(), &corev1.PodTemplate{})
	must(t, err)
	registration, err := one.AddEventHandler(toolscache.ResourceEventHandlerFuncs{})
	must(t, err)

	o.expect(t, "remove", other.RemoveEventHandler(registration), "ok")
}

// cacheStartedTwice checks the error of Start on a running cache.
func cacheStartedTwice(t *testing.T, o *outcome) {
	c := startCacheIn(t, namespaceWithThreeConfigMaps(t), cache.Options{})

	err := c.Start(t.Context())
	o.expect(t, "text", strings.Contains(fmt.Sprint(err), "informer already started"), true)
}

// readErrorsBeforeStart checks that more specific errors take precedence over ErrCacheNotStarted.
func readErrorsBeforeStart(t *testing.T, o *outcome) {
	c, err := cache.New(server, cache.Options{})
	must(t, err)
	absent := &unstructured.UnstructuredList{}
	absent.SetGroupVersionKind(widgetKind.GroupVersion().WithKind("AbsentList"))
	o.expect(t, "a kind that is not installed", c.List(t.Context(), absent), "no match")

	c, err = cache.New(server, cache.Options{ReaderFailOnMissingInformer: true})
	must(t, err)
	err = c.List(t.Context(), &corev1.ConfigMapList{})
	o.expect(t, "a kind without an informer", err, "ErrResourceNotCached")
}

// stoppedBeforeSync checks that stopping a cache does not make it count as synced.
func stoppedBeforeSync(t *testing.T, o *outcome) {
	c, err := cache.New(asConfigMapReaderIn(t, server, namespace(t)), cache.Options{})
	must(t, err)
	_, err = c.GetInformer(t.Context(), &corev1.Secret{}) // forbidden, so it never syncs
	must(t, err)

	must(t, c.Start(soon(t, quiet))) // returns when its short-lived context ends

	o.expect(t, "synced", c.WaitForCacheSync(soon(t, quiet)), false)
}

// watchErrorTypeDescription checks how the reflector names its type. Handlers use that to tell
// which watch has failed.
func watchErrorTypeDescription(t *testing.T, o *outcome) {
	want := map[string]string{
		typedForm.name:        "*v1.ConfigMap",
		unstructuredForm.name: "/v1, Kind=ConfigMap",
		metadataForm.name:     "*v1.PartialObjectMetadata",
	}
	for _, form := range forms {
		descriptions := make(chan string, 100) // has room for all retries
		c := running(t, asConfigMapReaderIn(t, server, namespace(t)), cache.Options{
			DefaultWatchErrorHandler: func(_ context.Context, r *toolscache.Reflector, _ error) {
				descriptions <- r.TypeDescription()
			},
		})

		// The informer lists all namespaces, which this user may not do.
		_, err := c.GetInformer(t.Context(), form.newObject(), cache.BlockUntilSynced(false))
		must(t, err)

		if !within(timeout, func() bool { return len(descriptions) > 0 }) {
			t.Fatalf("%s: the error handler was not called", form.name)
		}
		o.expect(t, form.name, <-descriptions, want[form.name])
	}
}

// fakeInformersAcceptIndexes checks that neither a duplicate index nor a type outside of the scheme
// is an error.
func fakeInformersAcceptIndexes(t *testing.T, o *outcome) {
	informers := &informertest.FakeInformers{}

	o.expect(t, "first", informers.IndexField(t.Context(), &corev1.Pod{}, "f", indexNothing), "ok")
	o.expect(t, "second", informers.IndexField(t.Context(), &corev1.Pod{}, "f", indexNothing), "ok")
	o.expect(t, "unknown type", informers.IndexField(t.Context(), &foreign{}, "f", indexNothing), "ok")
}

// informerWorksWithClientGo checks that an informer can be used as a SharedIndexInformer.
func informerWorksWithClientGo(t *testing.T, o *outcome) {
	ns := namespaceWithThreeConfigMaps(t) // two have the label x=1
	informer, err := running(t, server, cache.Options{}).GetInformer(t.Context(), &corev1.ConfigMap{})
	must(t, err)
	shared, ok := informer.(toolscache.SharedIndexInformer)
	if !ok {
		t.Fatalf("%T is not a SharedIndexInformer", informer)
	}
	must(t, shared.AddIndexers(toolscache.Indexers{"x": func(obj any) ([]string, error) {
		cm := obj.(*corev1.ConfigMap)
		return []string{cm.Namespace + cm.Labels["x"]}, nil
	}}))

	var listed []*corev1.ConfigMap
	within(timeout, func() bool { // the first list can be a little old
		listed, err = corelisters.NewConfigMapLister(shared.GetIndexer()).ConfigMaps(ns).List(labels.Everything())
		return err != nil || len(listed) == 3
	})
	o.expect(t, "lister", fmt.Sprint(len(listed), err), "3 <nil>")

	indexed, err := shared.GetIndexer().ByIndex("x", ns+"1")
	o.expect(t, "index", fmt.Sprint(len(indexed), err), "2 <nil>")

	obj, _, err := shared.GetStore().GetByKey(ns + "/a")
	o.expect(t, "store", fmt.Sprintf("%T %v", obj, err), "*v1.ConfigMap <nil>")
}

// kindsInEvents checks whether the objects that handlers receive have their kind set.
func kindsInEvents(t *testing.T, o *outcome) {
	c := startCacheIn(t, namespaceWithThreeConfigMaps(t), cache.Options{})
	addedKinds := func(form form) string {
		informer, err := c.GetInformer(t.Context(), form.newObject())
		must(t, err)
		var kinds sequence
		_, err = informer.AddEventHandler(toolscache.ResourceEventHandlerFuncs{AddFunc: func(obj any) {
			kinds.add("[" + obj.(client.Object).GetObjectKind().GroupVersionKind().Kind + "]")
		}})
		must(t, err)
		within(timeout, func() bool { return kinds.len() == 3 })
		return kinds.String()
	}

	const allSet = "[ConfigMap], [ConfigMap], [ConfigMap]"
	o.expect(t, "typed", addedKinds(typedForm), perLibrary{upstream: "[], [], []", wherry: allSet})
	o.expect(t, "unstructured", addedKinds(unstructuredForm), allSet)
	o.expect(t, "metadata", addedKinds(metadataForm), allSet)
}
