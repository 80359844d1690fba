// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package behaviour

import (
	"context"
	"fmt"
	"net/http"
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

// errorCases cover the texts and types of errors that public programs are known to match.
func errorCases() []testCase {
	cases := []testCase{
		{name: "a kind that is not served", run: unservedKindInClient},
		{name: "a kind that is not served, in the cache", run: unservedKindInCache},
	}
	for _, test := range slices.Concat(managerErrors, builderErrors, controllerErrors, clientErrors, cacheErrors, helperErrors) {
		cases = append(cases, testCase{name: test.name, run: test.run})
	}
	return inArea("error", cases)
}

// errorTest is a call that must fail with a certain text. Exactly one of the want fields is set.
type errorTest struct {
	name       string
	call       func(t *testing.T) error
	want       any    // the whole text, or its parts as containing{...}
	wantPrefix string // the libraries may continue differently
	wantPart   string // the libraries may add different context
}

func (test errorTest) run(t *testing.T, o *outcome) {
	err := test.call(t)
	switch {
	case test.wantPrefix != "":
		o.expectErrorPrefix(t, "text", err, test.wantPrefix)
	case test.wantPart != "":
		o.expectErrorContains(t, "text", err, test.wantPart)
	default:
		o.expect(t, "text", fmt.Sprint(err), test.want)
	}
}

// notInScheme is the error for the type foreign, which no scheme knows.
var notInScheme = containing{"no kind is registered for the type behaviour.foreign in scheme"}

var managerErrors = []errorTest{
	{
		name: "a manager without a config",
		call: func(*testing.T) error { return errorOf(ctrl.NewManager(nil, ctrl.Options{})) },
		want: "must specify Config",
	}, {
		name: "a cluster without a config",
		call: func(*testing.T) error { return errorOf(cluster.New(nil)) },
		want: "must specify Config",
	}, {
		name: "a manager that is started twice",
		call: func(t *testing.T) error {
			mgr := idleManager(t)
			start(t, mgr)
			startedSoon(t, mgr.Elected())
			return mgr.Start(t.Context())
		},
		wantPrefix: "manager already started",
	}, {
		name:       "a runnable that does not stop",
		call:       stopWithStuckRunnable,
		wantPrefix: "failed waiting for all runnables to end within grace period of 1ms",
	},
	{name: "a lost lease", call: loseLease, want: "leader election lost"},
}

// stopWithStuckRunnable stops a manager whose runnable ignores its context.
func stopWithStuckRunnable(t *testing.T) error {
	mgr := newManager(t, ctrl.Options{GracefulShutdownTimeout: new(time.Millisecond)})
	ctx, stopManager := context.WithCancel(t.Context())
	defer stopManager()
	must(t, mgr.Add(manager.RunnableFunc(func(context.Context) error {
		<-mgr.Elected()
		stopManager()
		<-t.Context().Done()
		return nil
	})))
	return mgr.Start(ctx)
}

// loseLease runs a manager whose requests are refused once it leads.
func loseLease(t *testing.T) error {
	var leading atomic.Bool
	cfg := wire(func(r *http.Request) *http.Response {
		if leading.Load() {
			return refusal(r)
		}
		return nil
	})
	opts := ctrl.Options{Metrics: metricsserver.Options{BindAddress: "0"}}
	election(t, &opts)
	opts.LeaseDuration, opts.RenewDeadline = new(3*time.Second), new(2*time.Second)
	mgr, err := ctrl.NewManager(cfg, opts)
	must(t, err)

	must(t, mgr.Add(manager.RunnableFunc(func(context.Context) error { leading.Store(true); return nil })))
	return mgr.Start(contextWithTimeout(t))
}

var builderErrors = []errorTest{
	{
		name: "a builder without a manager",
		call: func(*testing.T) error {
			return ctrl.NewControllerManagedBy(nil).For(&corev1.Pod{}).Complete(nothing)
		},
		want: "must provide a non-nil Manager",
	}, {
		name: "a builder without a reconciler",
		call: func(t *testing.T) error {
			return ctrl.NewControllerManagedBy(idleManager(t)).For(&corev1.Pod{}).Complete(nil)
		},
		want: "must provide a non-nil Reconciler",
	}, {
		name: "a builder with a type that is not in the scheme",
		call: func(t *testing.T) error {
			return ctrl.NewControllerManagedBy(idleManager(t)).For(&foreign{}).Complete(nothing)
		},
		want: notInScheme,
	}, {
		name: "a builder with two kinds",
		call: func(t *testing.T) error {
			obj := &corev1.Pod{}
			return newBuilder(t, idleManager(t)).For(obj).For(obj).Complete(nothing)
		},
		wantPart: "For(...) should only be called once",
	}, {
		name: "a builder with Owns alone",
		call: func(t *testing.T) error {
			return newBuilder(t, idleManager(t)).Owns(&corev1.Pod{}).Complete(nothing)
		},
		wantPart: "Owns() can only be used together with For()",
	}, {
		name:     "a builder with no watch",
		call:     func(t *testing.T) error { return newBuilder(t, idleManager(t)).Complete(nothing) },
		wantPart: "there are no watches configured",
	}, {
		name: "a builder with no name",
		call: func(t *testing.T) error {
			unnamed := newBuilder(t, idleManager(t)).Named("")
			return unnamed.Watches(&corev1.Pod{}, &handler.EnqueueRequestForObject{}).Complete(nothing)
		},
		wantPart: "one of For() or Named() must be called",
	},
}

var shortSyncTimeout = controller.Options{CacheSyncTimeout: 2 * time.Second}

var controllerErrors = []errorTest{
	{
		name: "a controller without a name",
		call: func(t *testing.T) error {
			return errorOf(controller.New("", idleManager(t), controller.Options{Reconciler: nothing}))
		},
		want: "must specify Name for Controller",
	}, {
		name: "a controller without a reconciler",
		call: func(t *testing.T) error {
			return errorOf(controller.New(uniqueName(t), idleManager(t), controller.Options{}))
		},
		want: "must specify Reconciler",
	}, {
		name: "a controller without a name and a reconciler",
		call: func(*testing.T) error {
			return errorOf(controller.NewUnmanaged("", controller.Options{}))
		},
		want: "must specify Reconciler",
	}, {
		name: "a cache that does not sync",
		call: func(t *testing.T) error {
			neverStarted := idleManager(t).GetCache()
			src := source.Kind[client.Object](neverStarted, &corev1.Pod{}, &handler.EnqueueRequestForObject{})
			return runControllerWithSource(t, "late", shortSyncTimeout, src)
		},
		wantPart: "failed to wait for late caches to sync kind source: *v1.Pod: timed out waiting for cache to be synced",
	}, {
		name: "a source that blocks",
		call: func(t *testing.T) error {
			src := source.Func(func(ctx context.Context, _ queue) error {
				<-ctx.Done()
				return nil
			})
			return runControllerWithSource(t, "blocked", shortSyncTimeout, src)
		},
		wantPart: "timed out waiting for source",
	}, {
		name: "a controller that is started twice",
		call: func(t *testing.T) error {
			c, _ := startUnmanaged(t, controller.Options{}, nothing)
			return c.Start(t.Context())
		},
		wantPart: "controller was started more than once",
	},
}

var clientErrors = []errorTest{
	{
		name: "a client without a config",
		call: func(*testing.T) error { return errorOf(client.New(nil, client.Options{})) },
		want: "must provide non-nil rest.Config to client.New",
	}, {
		name: "a type that is not in the scheme",
		call: func(t *testing.T) error { return newClient(t).Create(t.Context(), &foreign{}) },
		want: notInScheme,
	}, {
		name:     "an object without a kind",
		call:     func(t *testing.T) error { return newClient(t).Create(t.Context(), &unstructured.Unstructured{}) },
		wantPart: "unstructured object has no kind",
	}, {
		name:     "groups cannot be discovered",
		call:     func(t *testing.T) error { return createWithDiscoveryRefused(t, "/api") },
		wantPart: "failed to get server groups",
	}, {
		name:     "resources cannot be discovered",
		call:     func(t *testing.T) error { return createWithDiscoveryRefused(t, "/apis/example.com") },
		wantPart: "failed to get API group resources: unable to retrieve the complete list of server APIs",
	}, {
		name: "get without a name",
		call: func(t *testing.T) error {
			return newClient(t).Get(t.Context(), client.ObjectKey{Namespace: "default"}, &corev1.ConfigMap{})
		},
		wantPart: "resource name may not be empty",
	}, {
		name: "get without a namespace",
		call: func(t *testing.T) error {
			return newClient(t).Get(t.Context(), client.ObjectKey{Name: "a"}, &corev1.ConfigMap{})
		},
		wantPart: "an empty namespace may not be set when a resource name is provided",
	}, {
		name: "create without a namespace",
		call: func(t *testing.T) error {
			return newClient(t).Create(t.Context(), newConfigMap("", "a", nil))
		},
		wantPart: "an empty namespace may not be set during creation",
	}, {
		name: "a conflict in the fake client",
		call: func(t *testing.T) error {
			cm := newConfigMap("ns", "a", nil)
			c := newFake().WithObjects(cm).Build()
			cm.ResourceVersion = "1" // the stored one is 999
			return c.Update(t.Context(), cm)
		},
		want: `Operation cannot be fulfilled on configmaps "a": object was modified`,
	}, {
		name: "create with a resourceVersion in the fake client",
		call: func(t *testing.T) error {
			node := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "a", ResourceVersion: "1"}}
			return newFake().Build().Create(t.Context(), node)
		},
		want: "resourceVersion can not be set for Create requests",
	}, {
		name: "no index in the fake client",
		call: func(t *testing.T) error {
			return newFake().Build().List(t.Context(), &corev1.ConfigMapList{}, client.MatchingFields{"x": "1"})
		},
		want: containing{"specifies selector on field x, but no index with name x has been registered"},
	},
}

// createWithDiscoveryRefused creates an object of an unknown kind while all requests under
// pathPrefix are forbidden.
func createWithDiscoveryRefused(t *testing.T, pathPrefix string) error {
	c, err := client.New(wire(func(r *http.Request) *http.Response {
		if strings.HasPrefix(r.URL.Path, pathPrefix) {
			return refusal(r)
		}
		return nil
	}), client.Options{})
	must(t, err)

	obj, _ := unservedObjectAndList()
	_, _ = c.IsObjectNamespaced(obj) // the first lookup reads only the list of groups
	return c.Create(t.Context(), obj)
}

var cacheErrors = []errorTest{
	{
		name: "get outside of the cache's namespaces",
		call: func(t *testing.T) error {
			c := startCacheIn(t, "default", cache.Options{})
			return c.Get(t.Context(), objectKey("other", "a"), &corev1.ConfigMap{})
		},
		wantPart: "because of unknown namespace for the cache",
	}, {
		name: "list outside of the cache's namespaces",
		call: func(t *testing.T) error {
			c := startCacheIn(t, "default", cache.Options{})
			return c.List(t.Context(), &corev1.ConfigMapList{}, client.InNamespace("other"))
		},
		wantPart: "because of unknown namespace for the cache",
	}, {
		name: "no index in the cache",
		call: func(t *testing.T) error {
			c := startCacheIn(t, "default", cache.Options{})
			return c.List(t.Context(), &corev1.ConfigMapList{}, client.MatchingFields{"x": "1"})
		},
		want: "Index with name field:x does not exist",
	}, {
		name: "an index is added twice",
		call: func(t *testing.T) error {
			c := startCacheIn(t, "default", cache.Options{})
			must(t, c.IndexField(t.Context(), &corev1.ConfigMap{}, "x", indexNothing))
			return c.IndexField(t.Context(), &corev1.ConfigMap{}, "x", indexNothing)
		},
		wantPrefix: "indexer conflict",
	}, {
		name: "a type that is not in the cache's scheme",
		call: func(t *testing.T) error {
			c := startCacheIn(t, "default", cache.Options{})
			return c.Get(t.Context(), client.ObjectKey{Name: "a"}, &foreign{})
		},
		want: notInScheme,
	},
}

var helperErrors = []errorTest{
	{
		name: "an owner in another namespace",
		call: func(*testing.T) error { return setController("a", pod("other", "p")) },
		want: "cross-namespace owner references are disallowed, owner's namespace ns, obj's namespace other",
	}, {
		name: "a namespaced owner of a cluster-scoped object",
		call: func(*testing.T) error { return setController("a", &corev1.Node{}) },
		want: "cluster-scoped resource must not have a namespace-scoped owner, owner's namespace ns",
	}, {
		name: "a second controller",
		call: func(t *testing.T) error {
			owned := pod("ns", "p")
			must(t, setController("a", owned))
			return setController("b", owned)
		},
		want: "Object ns/p is already owned by another ConfigMap controller a",
	}, {
		name: "no admission request in the context",
		call: func(t *testing.T) error { return errorOf(admission.RequestFromContext(t.Context())) },
		want: "admission.Request not found in context",
	}, {
		name: "nothing to decode",
		call: func(*testing.T) error {
			return admission.NewDecoder(scheme.Scheme).Decode(admission.Request{}, &corev1.Pod{})
		},
		want: "there is no content to decode",
	}, {
		name: "a webhook server that is not started",
		call: func(*testing.T) error {
			return webhook.NewServer(webhook.Options{}).StartedChecker()(nil)
		},
		want: "webhook server has not been started yet",
	},
}

// setController makes a ConfigMap in the namespace "ns" the controller of obj.
func setController(ownerName string, obj client.Object) error {
	return controllerutil.SetControllerReference(newConfigMap("ns", ownerName, nil), obj, scheme.Scheme)
}

// Programs assert the type of this error, so it must not be wrapped.
const (
	noMatchText      = `no matches for kind "Unserved" in version "example.com/v1"`
	unwrappedNoMatch = "*meta.NoKindMatchError " + noMatchText
)

func unservedKindInClient(t *testing.T, o *outcome) {
	c := newClient(t)
	obj, list := unservedObjectAndList()

	o.expect(t, "create", typeAndText(c.Create(t.Context(), obj)), unwrappedNoMatch)
	o.expect(t, "list", typeAndText(c.List(t.Context(), list)), unwrappedNoMatch)
	_, err := c.Watch(t.Context(), list)
	o.expect(t, "watch", typeAndText(err), unwrappedNoMatch)

	_, err = c.IsObjectNamespaced(obj) // the one call that does wrap it
	o.expect(t, "scope", typeAndText(err), "*fmt.wrapError failed to get restmapping: "+noMatchText)
}

func unservedKindInCache(t *testing.T, o *outcome) {
	c := running(t, server, cache.Options{})
	obj, list := unservedObjectAndList()

	o.expect(t, "get", typeAndText(c.Get(t.Context(), client.ObjectKeyFromObject(obj), obj)), unwrappedNoMatch)
	o.expect(t, "list", typeAndText(c.List(t.Context(), list)), unwrappedNoMatch)
	_, err := c.GetInformer(t.Context(), obj)
	o.expect(t, "informer", typeAndText(err), unwrappedNoMatch)
}
