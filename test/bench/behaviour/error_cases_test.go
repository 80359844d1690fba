// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package behaviour

import (
	"context"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/kubernetes/scheme"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/cluster"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	metricsserver "sigs.k8s.io/controller-runtime/pkg/metrics/server"
	"sigs.k8s.io/controller-runtime/pkg/source"
	"sigs.k8s.io/controller-runtime/pkg/webhook"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"
)

// errorCases have the texts and types of errors that public programs match.
func errorCases() []testCase {
	return slices.Concat(setupErrorCases(), controllerErrorCases(), clientErrorCases(), cacheErrorCases(), helperErrorCases())
}

// exactly returns a case for an error whose whole text is compared.
func exactly(name string, fail func(t *testing.T) error) testCase {
	return testCase{"error", name, "", func(t *testing.T, o *outcome) { o.note("text", fmt.Sprint(fail(t))) }}
}

// matching returns a case for an error whose text must match a regular expression.
func matching(name, pattern string, fail func(t *testing.T) error) testCase {
	return testCase{"error", name, "", func(t *testing.T, o *outcome) { o.note("text", part(t, pattern, fail(t))) }}
}

// part returns the part of an error's text that matches pattern, which it must.
func part(t *testing.T, pattern string, err error) string {
	t.Helper()
	found := regexp.MustCompile(pattern).FindString(fmt.Sprint(err))
	if found == "" {
		t.Errorf("the error does not match %q: %v", pattern, err)
	}
	return found
}

func errorOf[T any](_ T, err error) error { return err }

func setupErrorCases() []testCase {
	return []testCase{
		exactly("a manager without a config", func(*testing.T) error { return errorOf(ctrl.NewManager(nil, ctrl.Options{})) }),
		exactly("a cluster without a config", func(*testing.T) error { return errorOf(cluster.New(nil)) }),
		exactly("a client without a config", func(*testing.T) error { return errorOf(client.New(nil, client.Options{})) }),
		exactly("a builder without a manager", func(*testing.T) error {
			return ctrl.NewControllerManagedBy(nil).For(&corev1.Pod{}).Complete(nothing)
		}),
		exactly("a builder without a reconciler", func(t *testing.T) error {
			return ctrl.NewControllerManagedBy(idleManager(t)).For(&corev1.Pod{}).Complete(nil)
		}),
		exactly("a builder with a type that is not in the scheme", func(t *testing.T) error {
			return ctrl.NewControllerManagedBy(idleManager(t)).For(&foreign{}).Complete(nothing)
		}),
		exactly("a controller without a name", func(t *testing.T) error {
			return errorOf(controller.New("", idleManager(t), controller.Options{Reconciler: nothing}))
		}),
		exactly("a controller without a reconciler", func(t *testing.T) error {
			return errorOf(controller.New(uniqueName(t), idleManager(t), controller.Options{}))
		}),
		matching("a manager that is started twice", "^manager already started", func(t *testing.T) error {
			mgr := idleManager(t)
			start(t, mgr)
			startedSoon(t, mgr.Elected())
			return mgr.Start(t.Context())
		}),
		matching("a runnable that does not stop", "^failed waiting for all runnables to end within grace period of 1ms", func(t *testing.T) error {
			mgr, err := ctrl.NewManager(server, ctrl.Options{Metrics: metricsserver.Options{BindAddress: "0"}, GracefulShutdownTimeout: new(time.Millisecond)})
			must(t, err)
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			must(t, mgr.Add(manager.RunnableFunc(func(context.Context) error {
				<-mgr.Elected()
				cancel()
				<-t.Context().Done()
				return nil
			})))
			return mgr.Start(ctx)
		}),
		exactly("a lost lease", loseLease),
	}
}

func controllerErrorCases() []testCase {
	built := func(name, text string, define func(*builder.Builder) *builder.Builder) testCase {
		return matching("a builder with "+name, regexp.QuoteMeta(text), func(t *testing.T) error {
			return define(ctrl.NewControllerManagedBy(idleManager(t)).Named(uniqueName(t))).Complete(nothing)
		})
	}
	pod, itself, brief := &corev1.Pod{}, &handler.EnqueueRequestForObject{}, controller.Options{CacheSyncTimeout: 2 * time.Second}
	return []testCase{
		built("two kinds", "For(...) should only be called once", func(b *builder.Builder) *builder.Builder { return b.For(pod).For(pod) }),
		built("Owns alone", "Owns() can only be used together with For()", func(b *builder.Builder) *builder.Builder { return b.Owns(pod) }),
		built("no watch", "there are no watches configured", func(b *builder.Builder) *builder.Builder { return b }),
		built("no name", "one of For() or Named() must be called", func(b *builder.Builder) *builder.Builder { return b.Named("").Watches(pod, itself) }),
		exactly("a controller without a name and a reconciler", func(*testing.T) error { return errorOf(controller.NewUnmanaged("", controller.Options{})) }),
		matching("a cache that does not sync", `failed to wait for late caches to sync kind source: \*v1.Pod: timed out waiting for cache to be synced`, func(t *testing.T) error {
			return sourceStart(soon(t, timeout), t, "late", brief, source.Kind[client.Object](idleManager(t).GetCache(), pod, itself))
		}),
		matching("a source that blocks", "timed out waiting for source", func(t *testing.T) error {
			return sourceStart(soon(t, timeout), t, "blocked", brief, source.Func(func(ctx context.Context, _ queue) error { <-ctx.Done(); return nil }))
		}),
		matching("a controller that is started twice", "controller was started more than once", func(t *testing.T) error {
			d, _ := startUnmanaged(t, controller.Options{}, nothing)
			return d.Start(t.Context())
		}),
	}
}

// loseLease runs a manager whose requests are refused once it leads.
func loseLease(t *testing.T) error {
	var cutOff atomic.Bool
	opts := ctrl.Options{Metrics: metricsserver.Options{BindAddress: "0"}}
	election(t, &opts)
	opts.LeaseDuration, opts.RenewDeadline = new(3*time.Second), new(2*time.Second)
	mgr, err := ctrl.NewManager(wire(func(r *http.Request) *http.Response {
		if cutOff.Load() {
			return refusal(r)
		}
		return nil
	}), opts)
	must(t, err)
	must(t, mgr.Add(manager.RunnableFunc(func(context.Context) error { cutOff.Store(true); return nil })))
	return mgr.Start(soon(t, timeout))
}

// unserved returns an object and a list of a kind that the server does not have.
func unserved() (*unstructured.Unstructured, *unstructured.UnstructuredList) {
	obj, list := widget("default", "a"), &unstructured.UnstructuredList{}
	obj.SetKind("Unserved")
	list.SetGroupVersionKind(widgetKind.GroupVersion().WithKind("UnservedList"))
	return obj, list
}

func typeAndText(err error) string { return fmt.Sprintf("%T %[1]v", err) }

func clientErrorCases() []testCase {
	// undiscovered looks up a kind while the requests for paths with the prefix are refused.
	undiscovered := func(t *testing.T, prefix string) error {
		c, err := client.New(wire(func(r *http.Request) *http.Response {
			if strings.HasPrefix(r.URL.Path, prefix) {
				return refusal(r)
			}
			return nil
		}), client.Options{})
		must(t, err)
		obj, _ := unserved()
		_, _ = c.IsObjectNamespaced(obj) // the first lookup reads only the list of groups
		return c.Create(t.Context(), obj)
	}
	get := func(ns, name string) func(*testing.T) error {
		return func(t *testing.T) error {
			return newClient(t).Get(t.Context(), client.ObjectKey{Namespace: ns, Name: name}, &corev1.ConfigMap{})
		}
	}
	return []testCase{
		exactly("a type that is not in the scheme", func(t *testing.T) error { return newClient(t).Create(t.Context(), &foreign{}) }),
		{"error", "a kind that is not served", "", func(t *testing.T, o *outcome) {
			c := newClient(t)
			obj, list := unserved()
			o.note("create", typeAndText(c.Create(t.Context(), obj)))
			o.note("list", typeAndText(c.List(t.Context(), list)))
			o.note("watch", typeAndText(errorOf(c.Watch(t.Context(), list))))
			o.note("scope", typeAndText(errorOf(c.IsObjectNamespaced(obj))))
		}},
		matching("an object without a kind", "unstructured object has no kind", func(t *testing.T) error {
			return newClient(t).Create(t.Context(), &unstructured.Unstructured{})
		}),
		matching("groups cannot be discovered", "failed to get server groups", func(t *testing.T) error { return undiscovered(t, "/api") }),
		matching("resources cannot be discovered", "failed to get API group resources: unable to retrieve the complete list of server APIs", func(t *testing.T) error {
			return undiscovered(t, "/apis/example.com")
		}),
		matching("get without a name", "resource name may not be empty", get("default", "")),
		matching("get without a namespace", "an empty namespace may not be set when a resource name is provided", get("", "a")),
		matching("create without a namespace", "an empty namespace may not be set during creation", func(t *testing.T) error {
			return newClient(t).Create(t.Context(), newConfigMap("", "a", nil))
		}),
		exactly("a conflict in the fake client", func(t *testing.T) error {
			cm := newConfigMap("ns", "a", nil)
			c := newFake().WithObjects(cm).Build()
			cm.ResourceVersion = "1"
			return c.Update(t.Context(), cm)
		}),
		exactly("create with a resourceVersion in the fake client", func(t *testing.T) error {
			return newFake().Build().Create(t.Context(), &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "a", ResourceVersion: "1"}})
		}),
		exactly("no index in the fake client", func(t *testing.T) error {
			return newFake().Build().List(t.Context(), &corev1.ConfigMapList{}, client.MatchingFields{"x": "1"})
		}),
	}
}

func cacheErrorCases() []testCase {
	inDefault := func(t *testing.T) cache.Cache {
		return running(t, server, cache.Options{DefaultNamespaces: map[string]cache.Config{"default": {}}})
	}
	return []testCase{
		matching("get outside of the cache's namespaces", "because of unknown namespace for the cache", func(t *testing.T) error {
			return inDefault(t).Get(t.Context(), client.ObjectKey{Namespace: "other", Name: "a"}, &corev1.ConfigMap{})
		}),
		matching("list outside of the cache's namespaces", "because of unknown namespace for the cache", func(t *testing.T) error {
			return inDefault(t).List(t.Context(), &corev1.ConfigMapList{}, client.InNamespace("other"))
		}),
		exactly("no index in the cache", func(t *testing.T) error {
			return inDefault(t).List(t.Context(), &corev1.ConfigMapList{}, client.MatchingFields{"x": "1"})
		}),
		matching("an index is added twice", "^indexer conflict", func(t *testing.T) error {
			c, none := inDefault(t), func(client.Object) []string { return nil }
			must(t, c.IndexField(t.Context(), &corev1.ConfigMap{}, "x", none))
			return c.IndexField(t.Context(), &corev1.ConfigMap{}, "x", none)
		}),
		exactly("a type that is not in the cache's scheme", func(t *testing.T) error {
			return inDefault(t).Get(t.Context(), client.ObjectKey{Name: "a"}, &foreign{})
		}),
		{"error", "a kind that is not served, in the cache", "", func(t *testing.T, o *outcome) {
			c := running(t, server, cache.Options{})
			obj, list := unserved()
			o.note("get", typeAndText(c.Get(t.Context(), client.ObjectKeyFromObject(obj), obj)))
			o.note("list", typeAndText(c.List(t.Context(), list)))
			o.note("informer", typeAndText(errorOf(c.GetInformer(t.Context(), obj))))
		}},
	}
}

func helperErrorCases() []testCase {
	own := func(owner string, obj client.Object) error {
		return controllerutil.SetControllerReference(newConfigMap("ns", owner, nil), obj, scheme.Scheme)
	}
	return []testCase{
		exactly("an owner in another namespace", func(*testing.T) error { return own("a", pod("other", "p")) }),
		exactly("a namespaced owner of a cluster-scoped object", func(*testing.T) error { return own("a", &corev1.Node{}) }),
		exactly("a second controller", func(t *testing.T) error {
			p := pod("ns", "p")
			must(t, own("a", p))
			return own("b", p)
		}),
		exactly("no admission request in the context", func(t *testing.T) error { return errorOf(admission.RequestFromContext(t.Context())) }),
		exactly("nothing to decode", func(*testing.T) error {
			return admission.NewDecoder(scheme.Scheme).Decode(admission.Request{}, &corev1.Pod{})
		}),
		exactly("a webhook server that is not started", func(*testing.T) error { return webhook.NewServer(webhook.Options{}).StartedChecker()(nil) }),
	}
}
