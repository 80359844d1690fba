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
	"github.com/wherry-dev/wherry/internal/expect"
)

// Programs written for controller-runtime rely on more than its interfaces: they assert informers
// to client-go's SharedIndexInformer, and match error messages. These tests keep that working.
// prepare creates a cache without starting it.

// sharedInformer returns the informer of obj's kind as a SharedIndexInformer.
func (r *rig) sharedInformer(obj client.Object) toolscache.SharedIndexInformer {
	r.Helper()
	informer, ok := r.informer(obj).(toolscache.SharedIndexInformer)
	if !ok {
		r.Fatalf("the informer of %T is not a SharedIndexInformer", obj)
	}
	return informer
}

// client-go's listers work on the informer's indexer, which is the store that the cache reads too.
func TestListersOfClientGo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, cache.Options{}, configMap("a", "one", data("k", "v")), configMap("b", "two"))
		indexer := r.sharedInformer(&corev1.ConfigMap{}).GetIndexer()
		lister := listers.New[*corev1.ConfigMap](indexer, corev1.Resource("configmaps"))

		all, err := lister.List(labels.Everything())
		r.must(err)
		expect.Equal(t, "objects in all namespaces", len(all), 2)

		inB, err := listers.NewNamespaced(lister, "b").List(labels.Everything())
		r.must(err)
		expect.Equal(t, "object in b", inB[0].Name, "two")

		one, err := listers.NewNamespaced(lister, "a").Get("one")
		r.must(err)
		expect.Equal(t, "data of a/one", one.Data["k"], "v")

		_, err = listers.NewNamespaced(lister, "a").Get("two")
		r.wantError("NotFound", apierrors.IsNotFound, err)

		r.must(indexer.Add(cm("a", "added")))
		r.wantListed([]string{"a/added", "a/one"}, client.InNamespace("a"))

		// Programs also use informers as map keys.
		known := map[cache.Informer]bool{r.informer(&corev1.ConfigMap{}): true}
		expect.Equal(t, "a second call returns the same key", known[r.informer(&corev1.ConfigMap{})], true)
	})
}

// Typed, unstructured and metadata informers each have their own indexes, and pass their own Go
// type to them. The cache's internal label indexes are hidden, and do not clash with a user's.
func TestIndexerShowsTheUsersIndexes(t *testing.T) {
	indexByGoType := func(obj any) ([]string, error) { return []string{fmt.Sprintf("%T", obj)}, nil }
	synctest.Test(t, func(t *testing.T) {
		r := start(t, cache.Options{}, configMap("a", "one", labelled("app", "x")))
		r.wantListed([]string{"a/one"}, client.MatchingLabels{"app": "x"}) // may index the label

		for _, form := range everyForm {
			obj := emptyConfigMap(form)
			goType := fmt.Sprintf("%T", obj)
			indexer := r.sharedInformer(obj).GetIndexer()

			r.must(indexer.AddIndexers(toolscache.Indexers{"label:app": indexByGoType}))
			r.must(r.cache.IndexField(t.Context(), obj, "name", indexByName))

			names := slices.Sorted(maps.Keys(indexer.GetIndexers()))
			expect.Equal(t, goType+": indexes", names, []string{"field:name", "label:app", "namespace"})
			values := indexer.ListIndexFuncValues("label:app")
			expect.Equal(t, goType+": values of label:app", values, []string{goType})
			values = sorted(indexer.ListIndexFuncValues("field:name"))
			expect.Equal(t, goType+": values of field:name",
				values, []string{"__all_namespaces/one", "a/one"})

			found, err := indexer.ByIndex("label:app", goType)
			r.must(err)
			wantOneObjectOfType(t, "ByIndex", found, goType)

			found, err = indexer.Index("field:name", found[0])
			r.must(err)
			wantOneObjectOfType(t, "Index", found, goType)

			keys, err := indexer.IndexKeys("namespace", "a")
			r.must(err)
			expect.Equal(t, goType+": IndexKeys", keys, []string{"a/one"})
			r.must(indexer.Update(found[0]))
		}
	})
}

func wantOneObjectOfType(t *testing.T, method string, got []any, goType string) {
	t.Helper()
	if len(got) != 1 {
		t.Fatalf("%s returned %d objects, want one %s", method, len(got), goType)
	}
	expect.Equal(t, "type that "+method+" returned", fmt.Sprintf("%T", got[0]), goType)
}

// An index with the prefix "field:" serves MatchingFields, even if it was not added by IndexField.
func TestFieldIndexThroughTheInformer(t *testing.T) {
	indexValues := map[string][]string{
		"plain value":                 {"red"},
		"controller-runtime's format": {"a/red", "__all_namespaces/red"},
	}
	runCases(t, indexValues, func(t *testing.T, values []string) {
		r := start(t, cache.Options{}, configMap("a", "one"))
		index := func(any) ([]string, error) { return values, nil }

		r.must(r.informer(&corev1.ConfigMap{}).AddIndexers(toolscache.Indexers{"field:color": index}))

		r.wantListed([]string{"a/one"}, client.MatchingFields{"color": "red"})
		r.wantListed([]string{"a/one"}, client.MatchingFields{"color": "red"}, client.InNamespace("a"))
	})
}

// SetTransform and SetWatchErrorHandler take effect if they are called before the cache starts.
func TestSettersOfSharedInformer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := prepare(t, cache.Options{}, configMap("a", "one", data("k", "v")))
		informer := r.sharedInformer(&corev1.ConfigMap{})
		dropData := func(obj any) (any, error) {
			obj.(*corev1.ConfigMap).Data = nil
			return obj, nil
		}
		watchErrs := make(chan error, 100)
		recordError := func(_ *toolscache.Reflector, err error) { watchErrs <- err }

		r.must(informer.SetTransform(dropData))
		r.must(informer.SetWatchErrorHandler(recordError))
		r.start()

		expect.Equal(t, "data entries after the transform", len(r.get("a", "one").Data), 0)
		r.wantExactError("informer has already started", informer.SetTransform(nil))

		// End the watch, and refuse the informer's next attempts.
		r.server.Refuse("configmaps", forbidden("no rights"))
		r.server.Cut("configmaps")
		time.Sleep(time.Minute)
		r.wantError("Forbidden", apierrors.IsForbidden, <-watchErrs)
		r.wantError("Forbidden", apierrors.IsForbidden, lastError(informer))
	})
}

// These messages must equal controller-runtime's, so the advice about them goes to the log, once.
func TestErrorTextsThatProgramsMatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		readLog := logged()
		r := start(t, cache.Options{DefaultNamespaces: namespaceSet("a")})

		for range 2 {
			err := r.tryGet("b", "one")
			r.wantExactError("unable to get: b/one because of unknown namespace for the cache", err)

			err = r.tryList(client.InNamespace("b"))
			r.wantExactError("unable to list: b because of unknown namespace for the cache", err)

			err = r.tryList(client.MatchingFields{"x": "y"})
			r.wantExactError("Index with name field:x does not exist", err)
		}

		expect.Equal(t, "advice on namespaces", strings.Count(readLog(), "DefaultNamespaces"), 1)
		expect.Equal(t, "advice on indexes", strings.Count(readLog(), "IndexField"), 1)
	})
}

// An informer behaves like client-go's even if it runs without the cache being started.
func TestProgramMayRunAnInformerItself(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const handlerDuration = time.Second
		r := prepare(t, cache.Options{}, configMap("a", "one"))
		informer := r.sharedInformer(&corev1.ConfigMap{})
		registration := r.handle(informer, toolscache.ResourceEventHandlerFuncs{
			DeleteFunc: func(any) { time.Sleep(handlerDuration) },
		})

		go informer.RunWithContext(t.Context())
		synctest.Wait()

		expect.Equal(t, "HasStarted", informer.(interface{ HasStarted() bool }).HasStarted(), true)
		expect.Equal(t, "HasSynced of the informer", informer.HasSynced(), true)
		expect.Equal(t, "HasSynced of the handler", registration.HasSynced(), true)
		expect.Equal(t, "stored keys", informer.GetStore().ListKeys(), []string{"a/one"})
		r.wantErrors("already started", informer.SetTransform(identityTransform))
		builtInIndex := toolscache.Indexers{toolscache.NamespaceIndex: toolscache.MetaNamespaceIndexFunc}
		r.wantErrors("register it once", informer.GetIndexer().AddIndexers(builtInIndex))

		// Shutting down a handler waits for its current event.
		r.server.Remove("configmaps", "a", "one")
		synctest.Wait()
		got := r.costOf(func() { r.must(toolscache.ShutDownEventHandler(informer, registration)) })
		expect.Equal(t, "cost of the shutdown", got, cost{Wait: handlerDuration})
	})
}

func TestObjectAddedToTheStoreIsReadWithItsKind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, cache.Options{})
		withoutKind := cm("a", "added")
		r.must(r.sharedInformer(&corev1.ConfigMap{}).GetStore().Add(withoutKind))

		var got corev1.ConfigMap
		r.must(r.cache.Get(t.Context(), key("a", "added"), &got))

		expect.Equal(t, "kind", got.GroupVersionKind(), configMapKind)
	})
}
