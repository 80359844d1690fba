// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package behaviour

import (
	"context"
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

// cacheSummary is what a transform may store: it has metadata, but is no runtime.Object.
type cacheSummary struct{ metav1.ObjectMeta }

func cacheTransformCases() []testCase {
	anotherType := func(name string, convert func(metav1.ObjectMeta) any) testCase {
		return cached("a transform returns "+name, "", func(_ string, opts *cache.Options) {
			opts.DefaultTransform = func(in any) (any, error) {
				if cm, ok := in.(*corev1.ConfigMap); ok {
					return convert(cm.ObjectMeta), nil
				}
				return in, nil
			}
		}, func(t *testing.T, o *outcome, c cache.Cache, ns string) {
			informer, err := c.GetInformer(t.Context(), &corev1.ConfigMap{})
			must(t, err)
			var types sequence
			registration, err := informer.AddEventHandler(toolscache.ResourceEventHandlerFuncs{AddFunc: func(obj any) { types.add(fmt.Sprintf("%T", obj)) }})
			must(t, err)
			within(timeout, registration.HasSynced)
			o.note("added", &types)
			o.note("get", c.Get(t.Context(), client.ObjectKey{Namespace: ns, Name: "a"}, &corev1.ConfigMap{}))
		})
	}
	return []testCase{
		anotherType("another type", func(m metav1.ObjectMeta) any { return &metav1.PartialObjectMetadata{ObjectMeta: m} }),
		anotherType("what is no runtime.Object", func(m metav1.ObjectMeta) any { return &cacheSummary{m} }),
		cached("a transform looks at the type and kind of metadata", "", func(_ string, opts *cache.Options) {
			opts.DefaultTransform = func(in any) (any, error) {
				if m, ok := in.(*metav1.PartialObjectMetadata); ok && m.Annotations == nil {
					m.Annotations = map[string]string{"kind": m.Kind}
				}
				return in, nil
			}
		}, func(t *testing.T, o *outcome, c cache.Cache, ns string) {
			key, m := client.ObjectKey{Namespace: ns, Name: "a"}, forms[2].obj("", "")
			must(t, c.Get(t.Context(), key, m))
			o.note("alone", m.GetAnnotations())
			must(t, c.RemoveInformer(t.Context(), m))
			must(t, c.Get(t.Context(), key, &corev1.ConfigMap{}))
			must(t, c.Get(t.Context(), key, m))
			o.note("beside typed objects", m.GetAnnotations())
		}),
		{"cache", "a transform is called for one object at a time", "", cacheTransformWithState},
	}
}

// cacheTransformWithState has several workers read their own writes while the watch is busy with a slow transform.
func cacheTransformWithState(t *testing.T, o *outcome) {
	ns := namespace(t)
	var inside atomic.Int32
	var overlapped atomic.Bool
	cl, err := cluster.New(server, func(opts *cluster.Options) {
		opts.Client.Cache = &client.CacheOptions{EnableReadYourWritesConsistency: new(true)}
		opts.Cache.DefaultNamespaces = map[string]cache.Config{ns: {}}
		opts.Cache.DefaultTransform = func(in any) (any, error) {
			if inside.Add(1) > 1 {
				overlapped.Store(true)
			}
			time.Sleep(100 * time.Millisecond)
			inside.Add(-1)
			return in, nil
		}
	})
	must(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	var all, workers sync.WaitGroup
	defer all.Wait()
	defer cancel()
	all.Go(func() { _ = cl.Start(ctx) })
	cl.GetCache().WaitForCacheSync(ctx)
	must(t, cl.GetClient().List(ctx, &corev1.ConfigMapList{}))
	var results counter
	for n := range 4 {
		workers.Go(func() {
			cm := newConfigMap(ns, fmt.Sprint("m", n), nil)
			results.add(verdict(cl.GetClient().Create(ctx, cm)))
			results.add(verdict(cl.GetClient().Get(ctx, client.ObjectKeyFromObject(cm), cm)))
		})
	}
	workers.Wait()
	o.note("calls that worked", results.of("ok"))
	o.note("overlapped", overlapped.Load())
}

func cacheNewInformerCases() []testCase {
	return []testCase{
		{"cache", "NewInformer sets a watch error handler", "", func(t *testing.T, o *outcome) {
			var called atomic.Bool
			c := running(t, cacheUserOf(t, server, namespace(t)), cache.Options{
				NewInformer: func(lw toolscache.ListerWatcher, obj runtime.Object, period time.Duration, indexers toolscache.Indexers) toolscache.SharedIndexInformer {
					informer := toolscache.NewSharedIndexInformer(lw, obj, period, indexers)
					must(t, informer.SetWatchErrorHandler(func(*toolscache.Reflector, error) { called.Store(true) }))
					return informer
				},
			})
			_, err := c.GetInformer(t.Context(), &corev1.Secret{}, cache.BlockUntilSynced(false))
			must(t, err)
			o.note("called", within(20*time.Second, called.Load))
		}},
		cached("NewInformer adds the index of a field", "", func(_ string, opts *cache.Options) {
			opts.NewInformer = func(lw toolscache.ListerWatcher, obj runtime.Object, period time.Duration, indexers toolscache.Indexers) toolscache.SharedIndexInformer {
				indexers["field:x"] = func(obj any) ([]string, error) {
					m := obj.(client.Object)
					return []string{m.GetNamespace() + "/" + m.GetLabels()["x"], "__all_namespaces/" + m.GetLabels()["x"]}, nil
				}
				return toolscache.NewSharedIndexInformer(lw, obj, period, indexers)
			}
		}, func(t *testing.T, o *outcome, c cache.Cache, ns string) {
			for _, in := range []client.InNamespace{"", client.InNamespace(ns)} {
				var l corev1.ConfigMapList
				o.note("list", c.List(t.Context(), &l, in, client.MatchingFields{"x": "1"}))
				o.note("items", named(l.Items))
			}
		}),
		cached("NewInformer with its own ListWatch gets the transform", "", func(ns string, opts *cache.Options) {
			opts.DefaultTransform = func(in any) (any, error) {
				in.(*corev1.ConfigMap).Data = nil
				return in, nil
			}
			opts.NewInformer = func(_ toolscache.ListerWatcher, obj runtime.Object, period time.Duration, indexers toolscache.Indexers) toolscache.SharedIndexInformer {
				return toolscache.NewSharedIndexInformer(toolscache.NewListWatchFromClient(truth.CoreV1().RESTClient(), "configmaps", ns, fields.Everything()), obj, period, indexers)
			}
		}, func(t *testing.T, o *outcome, c cache.Cache, ns string) {
			var cm corev1.ConfigMap
			o.note("get", c.Get(t.Context(), client.ObjectKey{Namespace: ns, Name: "a"}, &cm))
			o.note("data", cm.Data)
			o.note("kind", cm.Kind)
		}),
		{"cache", "NewInformer lists at once", "", func(t *testing.T, o *outcome) {
			ns := namespace(t)
			configMap(t, ns, "a", nil)
			configMap(t, ns, "b", nil)
			c, err := cache.New(server, cache.Options{DefaultNamespaces: map[string]cache.Config{ns: {}},
				NewInformer: func(lw toolscache.ListerWatcher, obj runtime.Object, period time.Duration, indexers toolscache.Indexers) toolscache.SharedIndexInformer {
					o.note("example", fmt.Sprintf("%T %q", obj, obj.GetObjectKind().GroupVersionKind().Kind))
					o.note("call", tried(func() {
						list, err := toolscache.ToListerWithContext(lw).ListWithContext(t.Context(), metav1.ListOptions{Limit: 1})
						must(t, err)
						l := list.(client.ObjectList)
						o.note("list", fmt.Sprintf("%T %s, has more: %v, has a version: %v", l, items(t, l), l.GetContinue() != "", l.GetResourceVersion() != ""))
					}))
					return toolscache.NewSharedIndexInformer(lw, obj, period, indexers)
				}})
			must(t, err)
			for _, f := range forms {
				_, err := c.GetInformer(t.Context(), f.obj("", ""))
				must(t, err)
			}
		}},
	}
}
