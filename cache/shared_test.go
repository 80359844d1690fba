// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/client-go/listers"
	toolscache "k8s.io/client-go/tools/cache"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
)

func (r *rig) sharedInformer(obj client.Object) toolscache.SharedIndexInformer {
	r.Helper()
	shared, ok := r.informer(obj).(toolscache.SharedIndexInformer)
	if !ok {
		r.Fatalf("the informer of %T is no SharedIndexInformer", obj)
	}
	return shared
}

func TestListersOfClientGo(t *testing.T) {
	within(t, func(t *testing.T) {
		r := start(t, cache.Options{}, configMap("a", "one", data("k", "v")), configMap("b", "two"))
		store := r.sharedInformer(cm("", "")).GetIndexer()
		all := listers.New[*corev1.ConfigMap](store, corev1.Resource("configmaps"))
		found, err := all.List(labels.Everything())
		r.must(err)
		r.want(len(found), 2)
		found, err = listers.NewNamespaced(all, "b").List(labels.Everything())
		r.must(err)
		r.want(found[0].Name, "two")
		one, err := listers.NewNamespaced(all, "a").Get("one")
		r.must(err)
		r.want(one.Data["k"], "v")
		_, err = listers.NewNamespaced(all, "a").Get("two")
		r.wantError("NotFound", apierrors.IsNotFound, err)

		r.must(store.Add(cm("a", "assumed")))
		r.want(r.list(client.InNamespace("a")), "[a/assumed a/one]")
		informers := map[cache.Informer]bool{r.informer(cm("", "")): true}
		if again := r.informer(cm("", "")); !informers[again] {
			r.Fatalf("got the informer %v, want the key of %v", again, informers)
		}
	})
}

// Each form has indexes of its own.
func TestIndexerShowsTheUsersIndexes(t *testing.T) {
	within(t, func(t *testing.T) {
		r := start(t, cache.Options{}, configMap("a", "one", labelled("app", "x")))
		r.want(r.list(client.MatchingLabels{"app": "x"}), "[a/one]")
		for _, form := range everyForm {
			obj, _ := inForm(form)
			goType, store := fmt.Sprintf("%T", obj), r.sharedInformer(obj).GetIndexer()
			r.must(store.AddIndexers(toolscache.Indexers{"label:app": func(o any) ([]string, error) { return []string{fmt.Sprintf("%T", o)}, nil }}))
			r.must(r.cache.IndexField(t.Context(), obj, "name", func(o client.Object) []string { return []string{o.GetName()} }))
			r.want(slices.Sorted(maps.Keys(store.GetIndexers())), "[field:name label:app namespace]")
			r.want(store.ListIndexFuncValues("label:app"), []string{goType})
			r.want(sorted(store.ListIndexFuncValues("field:name")), "[__all_namespaces/one a/one]")
			found, err := store.ByIndex("label:app", goType)
			r.must(err)
			r.want(fmt.Sprintf("%T", found...), goType)
			found, err = store.Index("field:name", found[0])
			r.must(err)
			r.want(fmt.Sprintf("%T", found...), goType)
			keys, err := store.IndexKeys("namespace", "a")
			r.must(err)
			r.want(keys, "[a/one]")
			r.must(store.Update(found[0]))
		}
	})
}

func TestFieldIndexThroughTheInformer(t *testing.T) {
	for _, values := range [][]string{{"x"}, {"a/x", "__all_namespaces/x"}} {
		within(t, func(t *testing.T) {
			r := start(t, cache.Options{}, configMap("a", "one"))
			r.must(r.informer(cm("", "")).AddIndexers(toolscache.Indexers{"field:f": func(any) ([]string, error) { return values, nil }}))
			r.want(r.list(client.MatchingFields{"f": "x"}), "[a/one]")
			r.want(r.list(client.MatchingFields{"f": "x"}, client.InNamespace("a")), "[a/one]")
		})
	}
}

func TestSettersOfSharedInformer(t *testing.T) {
	within(t, func(t *testing.T) {
		r := prepare(t, cache.Options{}, configMap("a", "one", data("k", "v")))
		shared, failures := r.sharedInformer(cm("", "")), make(chan error, 100)
		r.must(shared.SetTransform(func(obj any) (any, error) {
			obj.(*corev1.ConfigMap).Data = nil
			return obj, nil
		}), shared.SetWatchErrorHandler(func(_ *toolscache.Reflector, err error) { failures <- err }))
		r.start()
		r.want(len(r.get("a", "one").Data), 0)
		r.want(shared.SetTransform(nil), "informer has already started")

		r.server.Refuse("configmaps", servertest.Failure(403, "Forbidden", "no"))
		r.server.Cut("configmaps")
		time.Sleep(time.Minute) // virtual time, for the reflector's next attempt
		r.wantError("Forbidden", apierrors.IsForbidden, <-failures)
		r.wantError("Forbidden", apierrors.IsForbidden, shared.(interface{ LastError() error }).LastError())
	})
}

func TestErrorTextsThatProgramsMatch(t *testing.T) {
	within(t, func(t *testing.T) {
		log := logged()
		r := start(t, cache.Options{DefaultNamespaces: map[string]cache.Config{"a": {}}})
		for range 2 {
			var list corev1.ConfigMapList
			r.want(r.client.Get(t.Context(), key("b", "one"), cm("", "")), "unable to get: b/one because of unknown namespace for the cache")
			r.want(r.client.List(t.Context(), &list, client.InNamespace("b")), "unable to list: b because of unknown namespace for the cache")
			r.want(r.client.List(t.Context(), &list, client.MatchingFields{"x": "y"}), "Index with name field:x does not exist")
		}
		r.want(strings.Count(log(), "DefaultNamespaces"), 1)
		r.want(strings.Count(log(), "IndexField"), 1)
	})
}

func TestProgramMayRunAnInformerItself(t *testing.T) {
	within(t, func(t *testing.T) {
		r := prepare(t, cache.Options{}, configMap("a", "one"))
		shared := r.sharedInformer(cm("", ""))
		registration := r.handle(shared, toolscache.ResourceEventHandlerFuncs{DeleteFunc: func(any) { time.Sleep(time.Second) }})

		go shared.RunWithContext(t.Context())
		synctest.Wait()
		expect.Equal(t, "HasStarted", shared.(interface{ HasStarted() bool }).HasStarted(), true)
		expect.Equal(t, "HasSynced of the informer", shared.HasSynced(), true)
		expect.Equal(t, "HasSynced of the handler", registration.HasSynced(), true)
		r.want(shared.GetStore().ListKeys(), "[a/one]")
		r.wantErrors("already started", shared.SetTransform(keepEverything))

		byNamespace := toolscache.Indexers{toolscache.NamespaceIndex: toolscache.MetaNamespaceIndexFunc}
		r.wantErrors("register it once", shared.GetIndexer().AddIndexers(byNamespace))

		r.server.Remove("configmaps", "a", "one")
		synctest.Wait()
		expect.Equal(t, "cost of the handler's shutdown",
			r.costOf(func() { r.must(toolscache.ShutDownEventHandler(shared, registration)) }), cost{Wait: time.Second})
	})
}

func TestObjectAddedToTheStoreIsReadWithItsKind(t *testing.T) {
	within(t, func(t *testing.T) {
		r := start(t, cache.Options{})
		r.must(r.sharedInformer(cm("", "")).GetStore().Add(cm("a", "assumed")))
		got := cm("", "")
		r.must(r.cache.Get(t.Context(), key("a", "assumed"), got))
		r.want(got.GroupVersionKind(), configMapKind)
	})
}
