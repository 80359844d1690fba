// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	toolscache "k8s.io/client-go/tools/cache"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/client/servertest"
)

func TestReadsInAllForms(t *testing.T) {
	for _, streamed := range []bool{true, false} {
		within(t, func(t *testing.T) {
			r := start(t, cache.Options{}, configMap("a", "m1", labelled("x", "1"), data("k", "v")), configMap("b", "m2"))
			if !streamed {
				r.server.RefuseInitialEvents()
			}
			for _, form := range everyForm {
				obj, list := inForm(form)
				obj.SetLabels(map[string]string{"left": "over"})
				r.must(r.client.Get(t.Context(), key("a", "m1"), obj))
				r.want(obj.GetLabels(), "map[x:1]")
				r.want(obj.GetObjectKind().GroupVersionKind(), configMapKind)
				for _, c := range []struct {
					opts []client.ListOption
					want string
				}{
					{nil, "[a/m1 b/m2]"},
					{[]client.ListOption{client.InNamespace("b")}, "[b/m2]"},
					{[]client.ListOption{client.MatchingLabels{"x": "1"}}, "[a/m1]"},
					{[]client.ListOption{client.HasLabels{"x"}, client.InNamespace("b")}, "[]"},
				} {
					r.must(r.client.List(t.Context(), list, c.opts...))
					r.want(keysOf(t, list), c.want)
				}
				r.want(apierrors.IsNotFound(r.client.Get(t.Context(), key("a", "none"), obj)), true)
			}
			r.want(r.get("a", "m1").Data["k"], "v")
			r.want(r.server.Count("LIST configmaps"), map[bool]int{true: 0, false: 2}[streamed]) // metadata is read from whole objects
		})
	}
}

// Reads return copies unless UnsafeDisableDeepCopy is set.
func TestCopies(t *testing.T) {
	within(t, func(t *testing.T) {
		r := start(t, cache.Options{}, configMap("a", "m", data("k", "v")))
		r.get("a", "m").Data["k"] = "mine"
		list := &corev1.ConfigMapList{}
		r.must(r.client.List(t.Context(), list))
		list.Items[0].Data["k"] = "mine"
		r.want(r.get("a", "m").Data["k"], "v")
		r.get("a", "m", client.UnsafeDisableDeepCopy).Data["k"] = "everybody's"
		r.must(r.client.List(t.Context(), list, client.UnsafeDisableDeepCopy))
		r.want(list.Items[0].Data["k"], "everybody's")

		r = start(t, cache.Options{DefaultUnsafeDisableDeepCopy: new(true)}, configMap("a", "m", data("k", "v")))
		r.get("a", "m").Data["k"] = "everybody's"
		r.get("a", "m", client.UnsafeDisableDeepCopyOption(false)).Data["k"] = "mine"
		r.want(r.get("a", "m").Data["k"], "everybody's")
	})
}

func TestNotStarted(t *testing.T) {
	r := prepare(t, cache.Options{})
	err := r.client.Get(t.Context(), key("a", "m"), cm("", ""))
	r.want(errors.As(err, new(*cache.ErrCacheNotStarted)), true)
	released, remedy, _ := strings.Cut(err.Error(), ": ")
	r.want(released, "the cache is not started, can not read objects")
	r.want(strings.Contains(remedy, "GetAPIReader"), true)
	r.want(r.informer(cm("", "")).HasSynced(), false)
}

func TestReaderFailOnMissingInformer(t *testing.T) {
	within(t, func(t *testing.T) {
		r := start(t, cache.Options{ReaderFailOnMissingInformer: true})
		err := r.client.Get(t.Context(), key("a", "m"), cm("", ""))
		var missing *cache.ErrResourceNotCached
		r.want(errors.As(err, &missing) && missing.GVK == configMapKind, true)
		r.want(r.server.Count(""), 0)
		r.informer(cm("", ""))
		r.want(r.get("a", "m") == nil, true)
	})
}

// Reads of a forbidden kind fail at once, and each one sends a new request.
func TestForbiddenKind(t *testing.T) {
	within(t, func(t *testing.T) {
		r := start(t, cache.Options{}, configMap("a", "m"))
		r.server.Refuse("configmaps", servertest.Failure(403, metav1.StatusReasonForbidden, "configmaps is forbidden: no rights"))
		began := time.Now()
		for range 3 {
			r.want(apierrors.IsForbidden(r.client.Get(t.Context(), key("a", "m"), cm("", ""))), true)
		}
		informer := r.informer(cm("", ""), cache.BlockUntilSynced(false))
		r.want(informer.HasSynced(), false)
		r.want(apierrors.IsForbidden(lastError(informer)), true)
		r.want(time.Since(began), time.Duration(0))
		r.server.Refuse("configmaps", nil)
		r.want(r.list(), "[a/m]") // waits for the reflector's next attempt
		r.want(time.Since(began) < 2*time.Second, true)
		time.Sleep(2 * time.Second)
		r.want(lastError(informer), nil)
	})
}

func lastError(i cache.Informer) error { return i.(interface{ LastError() error }).LastError() }

// A read that times out returns an error for which IsTimeout is true, and which says why the cache is not synced.
func TestReadTimeout(t *testing.T) {
	within(t, func(t *testing.T) {
		r := start(t, cache.Options{})
		r.server.Refuse("configmaps", servertest.Failure(500, metav1.StatusReasonInternalError, "out of order"))
		began := time.Now()
		for what, wait := range map[string]func(context.Context) error{
			"get":  func(ctx context.Context) error { return r.client.Get(ctx, key("a", "m"), cm("", "")) },
			"list": func(ctx context.Context) error { return r.client.List(ctx, &corev1.ConfigMapList{}) },
			"informer": func(ctx context.Context) error {
				_, err := r.cache.GetInformer(ctx, cm("", ""))
				return err
			},
		} {
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
			err := wait(ctx)
			cancel()
			if !apierrors.IsTimeout(err) || !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), "out of order") {
				t.Errorf("%s: %v", what, err)
			}
			ctx, cancel = context.WithCancel(t.Context())
			cancel()
			if err := wait(ctx); !apierrors.IsTimeout(err) || !errors.Is(err, context.Canceled) {
				t.Errorf("%s, cancelled: %v", what, err)
			}
		}
		r.want(time.Since(began), 15*time.Second)
		r.want(apierrors.IsTimeout(r.client.Get(t.Context(), key("a", "m"), cm("", ""))), true)
		r.want(time.Since(began), 15*time.Second+2*time.Minute)
	})
}

func TestUnknownKinds(t *testing.T) {
	within(t, func(t *testing.T) {
		r := start(t, cache.Options{})
		_, err := r.cache.GetInformerForKind(t.Context(), schema.GroupVersionKind{Group: "example.com", Version: "v1", Kind: "Unknown"})
		r.want(runtime.IsNotRegisteredError(err), true) // which does not unwrap
		obj, list := ofKind(&unstructured.Unstructured{}, &unstructured.UnstructuredList{}, widgetKind.GroupVersion().WithKind("Gizmo"))
		r.want(meta.IsNoMatchError(r.client.Get(t.Context(), key("a", "g"), obj)), true)
		r.want(meta.IsNoMatchError(r.client.List(t.Context(), list)), true)
		_, err = r.cache.GetInformer(t.Context(), obj, cache.BlockUntilSynced(false))
		r.want(meta.IsNoMatchError(err), true)
		r.want(errors.Is(r.cache.Get(t.Context(), key("a", "m"), (*corev1.ConfigMap)(nil)), apiutil.ErrNilObject), true)
		r.want(errors.Is(r.client.List(t.Context(), (*corev1.ConfigMapList)(nil)), apiutil.ErrNilObject), true)
	})
}

// GetInformer does not copy its argument.
func TestInformerForAnObjectThatCannotBeCopied(t *testing.T) {
	within(t, func(t *testing.T) {
		r := start(t, cache.Options{})
		obj := &unstructured.Unstructured{Object: map[string]any{"spec": []map[string]any{{"a": 1}}}}
		obj.SetGroupVersionKind(widgetKind)
		r.want(r.informer(obj).HasSynced(), true)
		r.must(r.cache.IndexField(t.Context(), obj, "f", func(client.Object) []string { return nil }))
	})
}

// Objects that exist during the whole paged list are returned exactly once, while others are created and deleted.
func TestPagesUnderWrites(t *testing.T) {
	within(t, func(t *testing.T) {
		r := start(t, cache.Options{})
		for i := range 40 {
			r.server.Put(configMap("a", fmt.Sprintf("keep%02d", i)))
		}
		rnd := rand.New(rand.NewPCG(3, 4))
		seen := map[string]int{}
		for list := (&corev1.ConfigMapList{}); ; {
			r.must(r.client.List(t.Context(), list, client.InNamespace("a"), client.Limit(7), client.Continue(list.Continue)))
			for _, name := range keysOf(t, list) {
				seen[name]++
			}
			if list.Continue == "" {
				break
			}
			for range 10 {
				name := fmt.Sprintf("%c-churn%d", 'a'+rune(rnd.IntN(26)), rnd.IntN(30))
				if rnd.IntN(2) == 0 {
					r.server.Put(configMap("a", name))
				} else {
					r.server.Remove("configmaps", "a", name)
				}
			}
			synctest.Wait()
		}
		for i := range 40 {
			if n := seen[fmt.Sprintf("a/keep%02d", i)]; n != 1 {
				t.Errorf("keep%02d was listed %d times", i, n)
			}
		}
		err := r.client.List(t.Context(), &corev1.ConfigMapList{}, client.Continue("of another world"))
		r.want(apierrors.IsBadRequest(err), true)
	})
}

// Lists are sorted as on the server: by namespace and name, compared as one path.
func TestOrder(t *testing.T) {
	within(t, func(t *testing.T) {
		r := start(t, cache.Options{})
		for _, namespace := range []string{"a0", "a", "a-b", "b"} {
			r.server.Put(configMap(namespace, "m-1"))
			r.server.Put(configMap(namespace, "m"))
		}
		r.want(r.list(), "[a-b/m a-b/m-1 a/m a/m-1 a0/m a0/m-1 b/m b/m-1]")
	})
}

// pointerList is a list whose items are pointers, as in some APIs.
type pointerList struct {
	metav1.TypeMeta
	metav1.ListMeta
	Items []*corev1.ConfigMap
}

func (l *pointerList) DeepCopyObject() runtime.Object { return l }

func TestListOfPointers(t *testing.T) {
	within(t, func(t *testing.T) {
		scheme := runtime.NewScheme()
		scheme.AddKnownTypeWithName(configMapKind, &corev1.ConfigMap{})
		scheme.AddKnownTypeWithName(apiutil.ListKind(configMapKind), &pointerList{})
		r := start(t, cache.Options{Scheme: scheme}, configMap("a", "m", data("k", "v")))
		list := &pointerList{}
		r.must(r.cache.List(t.Context(), list))
		list.Items[0].Data["k"] = "changed"
		r.must(r.cache.List(t.Context(), list))
		r.want(list.Items[0].Data["k"], "v")
	})
}

func TestNotFoundNamesTheKind(t *testing.T) {
	within(t, func(t *testing.T) {
		log, r := logged(), start(t, cache.Options{Scheme: widgetScheme(), DefaultNamespaces: inAAndB.DefaultNamespaces})
		for _, namespace := range []string{"", "a"} {
			r.want(r.cache.Get(t.Context(), key(namespace, "w"), &Widget{}), `Widget.example.com "w" not found`)
		}
		for range 50 {
			r.wantErrors("unknown namespace", r.cache.Get(t.Context(), key("c", "w"), &Widget{}))
		}
		r.want(fmt.Sprint(strings.Count(log(), "\n"), strings.Contains(log(), "cached in a, b only")), "1 true")
	})
}

func TestListOverwritesAUsedListAndSharesEveryItem(t *testing.T) {
	within(t, func(t *testing.T) {
		r := start(t, cache.Options{}, on("a", "m1", "n"), on("a", "m2", "n"))
		list := &corev1.ConfigMapList{ListMeta: metav1.ListMeta{ResourceVersion: "1", Continue: "old", RemainingItemCount: new(int64(1))}}
		r.must(r.cache.List(t.Context(), list, client.UnsafeDisableDeepCopy))
		r.want(list.ListMeta, metav1.ListMeta{})
		for _, m := range list.Items {
			m.Data["node"] = "shared"
			r.want(r.get("a", m.Name).Data, m.Data)
		}
	})
}

func TestMetadataIsListedByItsOwnIndexFirst(t *testing.T) {
	within(t, func(t *testing.T) {
		r := start(t, cache.Options{}, configMap("a", "data", data("node", "n")), configMap("a", "label", labelled("node", "n")))
		obj, list := inForm(apiutil.Metadata)
		r.must(r.cache.IndexField(t.Context(), cm("", ""), "node", node), r.cache.IndexField(t.Context(), obj, "node", node))
		r.must(r.cache.List(t.Context(), list, client.MatchingFields{"node": "n"}))
		r.want(keysOf(t, list), "[a/label]")
	})
}

func TestReadsFailIfNoInformerCanBeMade(t *testing.T) {
	for _, opts := range []cache.Options{{}, inAAndB} {
		within(t, func(t *testing.T) {
			opts.NewInformer = func(
				toolscache.ListerWatcher, runtime.Object, time.Duration, toolscache.Indexers,
			) toolscache.SharedIndexInformer {
				return nil
			}
			r, ctx, list := start(t, opts), t.Context(), &corev1.ConfigMapList{}
			subscription := r.subscribe(r.feed(cachedRead), new(eventLog))
			r.wantErrors("NewInformer", r.cache.Get(ctx, key("a", "m"), cm("", "")), r.cache.List(ctx, list),
				r.cache.List(ctx, list, client.InNamespace("a")))
			r.wantErrors("NewInformer", subscription.Await(ctx, "a"), subscription.Await(ctx, cache.AllNamespaces))
		})
	}
}

func TestCacheReaderAppliesOptionsAndDoesNotWait(t *testing.T) {
	within(t, func(t *testing.T) {
		r := startWithoutEvents(t, cache.Options{}, on("a", "m", "n"), on("b", "m", "n"))
		reader, m, list := cache.ReaderOf(r.cache, cm("", "")), cm("", ""), &corev1.ConfigMapList{}
		r.must(r.client.Create(t.Context(), cm("b", "new")), reader.Get(t.Context(), key("b", "m"), m, client.UnsafeDisableDeepCopy))
		r.must(reader.List(t.Context(), list, client.InNamespace("b"), client.UnsafeDisableDeepCopy))
		m.Data["node"] = "shared"
		r.want(fmt.Sprint(keysOf(t, list), list.Items[0].Data), "[b/m] map[node:shared]")
		r.wantErrors("not found", reader.Get(t.Context(), key("b", "new"), m))
		r.wantErrors("does not exist", reader.List(t.Context(), list, client.MatchingFields{"no": "index"}))
		r.wantErrors("cannot be read into", reader.List(t.Context(), &corev1.PodList{}, client.UnsafeDisableDeepCopy))
	})
}
