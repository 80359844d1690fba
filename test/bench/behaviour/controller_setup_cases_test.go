// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package behaviour

import (
	"context"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"github.com/go-logr/logr/funcr"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/scheme"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/config"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"
)

// Each case runs on controller-runtime (upstream) and on Wherry. o.expect takes a label, the
// observed value and the expected one. Errors are compared by kind, and nil is "ok".

// setupCases cover what a program may do before its controllers start. Unit tests of
// SetupWithManager often pass nil values and mocks, so those must not fail before Start.
func setupCases() []testCase {
	return inArea("controller", []testCase{
		{name: "setup: a nil predicate", run: nilPredicate},
		{name: "setup: a nil handler", run: nilHandler},
		{name: "setup: a nil object", run: nilWatchedObject},
		{name: "setup: For with nil", run: nilForObject},
		{name: "setup: a nil source", run: nilSource},
		{name: "setup: a negative time limit", run: negativeSyncTimeout},
		{name: "setup: a nil function or pointer as the reconciler", run: nilReconciler},
		{name: "setup: a log constructor that is not ready", run: unreadyLogConstructor},
		{name: "setup: a mock manager without a cache", run: managerWithoutCache},
		{name: "setup: a nil channel", run: nilChannel},
		{name: "setup: a mock manager without a logger", run: managerWithoutLogger},
		{name: "setup: negative defaults of the manager", run: negativeManagerDefaults},
		{name: "setup: an owner whose kind is not installed", run: uninstalledOwnerKind},
		{name: "setup: a type enters the scheme after Complete", run: lateSchemeRegistration},
		{name: "setup: two WithPredicates", run: repeatedWithPredicates,
			why: "if a watch has two WithPredicates, both apply"},
		{name: "setup: a predicate that is slower than the time limit", run: slowPredicate,
			why: "CacheSyncTimeout does not end a controller whose predicates and handlers make progress"},
		{name: "setup: the log of a start", run: startupLog},
	})
}

// expectBuilds checks that Complete succeeds, with a reconciler that does nothing.
func expectBuilds(t *testing.T, o *outcome, b *builder.Builder) {
	t.Helper()
	o.expect(t, "complete", b.Complete(nothing), "ok")
}

// nilPredicate checks that nil is accepted both for one watch and as an event filter.
func nilPredicate(t *testing.T, o *outcome) {
	b := newBuilder(t, idleManager(t))
	expectBuilds(t, o, b.For(&corev1.ConfigMap{}, builder.WithPredicates(nil)).WithEventFilter(nil))
}

// nilHandler checks that Watches accepts a nil handler.
func nilHandler(t *testing.T, o *outcome) {
	b := newBuilder(t, idleManager(t))
	expectBuilds(t, o, b.Watches(&corev1.ConfigMap{}, nil))
}

// nilWatchedObject checks that Owns and Watches accept a nil object.
func nilWatchedObject(t *testing.T, o *outcome) {
	b := newBuilder(t, idleManager(t))
	expectBuilds(t, o, b.For(&corev1.ConfigMap{}).Owns(nil).Watches(nil, &handler.EnqueueRequestForObject{}))
}

// nilForObject checks that For accepts nil if there is another watch.
func nilForObject(t *testing.T, o *outcome) {
	b := newBuilder(t, idleManager(t))
	expectBuilds(t, o, b.For(nil).Watches(&corev1.ConfigMap{}, &handler.EnqueueRequestForObject{}))
}

// nilSource checks that a source may be a nil interface, function or pointer.
func nilSource(t *testing.T, o *outcome) {
	expectBuilds(t, o, newBuilder(t, idleManager(t)).
		WatchesRawSource(nil).
		WatchesRawSource(source.Func(nil)).
		WatchesRawSource((*source.Informer)(nil)))
}

// negativeSyncTimeout checks that Complete does not validate CacheSyncTimeout.
func negativeSyncTimeout(t *testing.T, o *outcome) {
	b := newBuilder(t, idleManager(t))
	expectBuilds(t, o, b.For(&corev1.ConfigMap{}).WithOptions(controller.Options{CacheSyncTimeout: -1}))
}

// nilSafeReconciler works through a nil pointer. The priority 7 identifies its result.
type nilSafeReconciler struct{}

func (*nilSafeReconciler) Reconcile(context.Context, reconcile.Request) (reconcile.Result, error) {
	return reconcile.Result{Priority: new(7)}, nil
}

// nilReconciler checks that only a nil interface is rejected, and that a nil pointer is really
// called.
func nilReconciler(t *testing.T, o *outcome) {
	b := ctrl.NewControllerManagedBy(idleManager(t)).For(&corev1.ConfigMap{})
	o.expect(t, "none", b.Named(uniqueName(t)).Complete(nil), "error")
	o.expect(t, "function", b.Named(uniqueName(t)).Complete(reconcile.Func(nil)), "ok")

	c, err := b.Named(uniqueName(t)).Build((*nilSafeReconciler)(nil))
	must(t, err)
	result, err := c.Reconcile(t.Context(), request("a"))
	must(t, err)
	o.expect(t, "pointer", *result.Priority, 7)
}

// unreadyLogConstructor checks that Complete survives a log constructor that would still panic.
func unreadyLogConstructor(t *testing.T, o *outcome) {
	var notYetSet *logr.Logger
	b := newBuilder(t, idleManager(t)).
		For(&corev1.ConfigMap{}).
		WithLogConstructor(func(*reconcile.Request) logr.Logger { return *notYetSet })

	o.expectNoPanic(t, "complete", func() { must(t, b.Complete(nothing)) })
}

// minimalMockManager has only the methods that controller.New needs. Any other one panics.
type minimalMockManager struct {
	manager.Manager
	options config.Controller
	added   manager.Runnable
}

func (m *minimalMockManager) GetControllerOptions() config.Controller { return m.options }
func (m *minimalMockManager) GetHTTPClient() *http.Client             { return nil }
func (m *minimalMockManager) Add(r manager.Runnable) error            { m.added = r; return nil }

// mockManager adds the methods that the builder needs. It has no cache and no mapper.
type mockManager struct{ minimalMockManager }

func (*mockManager) GetScheme() *runtime.Scheme     { return scheme.Scheme }
func (*mockManager) GetCache() cache.Cache          { return nil }
func (*mockManager) GetRESTMapper() meta.RESTMapper { return nil }
func (*mockManager) GetLogger() logr.Logger         { return logr.Discard() }

// managerWithoutCache checks that the missing cache is reported by Start, not by Complete.
func managerWithoutCache(t *testing.T, o *outcome) {
	mgr := &mockManager{}
	must(t, newBuilder(t, mgr).For(&corev1.ConfigMap{}).Owns(&corev1.Pod{}).Complete(nothing))

	err := mgr.added.Start(contextWithTimeout(t))
	o.expectErrorContains(t, "start", err, "must create Kind with a non-nil cache")
}

// nilChannel checks that the missing channel is reported by Start, not by Complete.
func nilChannel(t *testing.T, o *outcome) {
	mgr := &mockManager{}
	var events chan event.GenericEvent
	src := source.Channel(events, &handler.EnqueueRequestForObject{})
	must(t, newBuilder(t, mgr).WatchesRawSource(src).Complete(nothing))

	err := mgr.added.Start(contextWithTimeout(t))
	o.expectErrorContains(t, "start", err, "must specify Channel.Source")
}

// managerWithoutLogger checks that controller.New does not need GetLogger.
func managerWithoutLogger(t *testing.T, o *outcome) {
	o.expectNoPanic(t, "new", func() {
		_, err := controller.New(uniqueName(t), &minimalMockManager{}, controller.Options{Reconciler: nothing})
		must(t, err)
	})
}

// negativeManagerDefaults checks that a controller does not inherit negative values.
func negativeManagerDefaults(t *testing.T, o *outcome) {
	var opts controller.Options
	opts.DefaultFromConfig(config.Controller{MaxConcurrentReconciles: -1, CacheSyncTimeout: -1})

	o.expect(t, "workers", opts.MaxConcurrentReconciles, 0)
	o.expect(t, "time limit", opts.CacheSyncTimeout, "0s")
}

// managerWithOneConfigMap returns a manager for a new namespace that has the ConfigMap "a".
func managerWithOneConfigMap(t *testing.T, s *runtime.Scheme) manager.Manager {
	ns := namespace(t)
	configMap(t, ns, "a", nil)
	return newManager(t, ctrl.Options{Scheme: s, Cache: cache.Options{DefaultNamespaces: map[string]cache.Config{ns: {}}}})
}

// expectRunsAndReconciles starts mgr, which must reconcile "a" and then stop without an error.
func expectRunsAndReconciles(t *testing.T, o *outcome, mgr manager.Manager, calls *counter) {
	t.Helper()
	stop := start(t, mgr)
	o.expect(t, "reconciled", within(timeout, func() bool { return calls.of("a") > 0 }), true)
	o.expect(t, "stop", stop(), "ok")
}

// uninstalledOwnerKind checks that a handler for such owners does not keep the controller from
// starting.
func uninstalledOwnerKind(t *testing.T, o *outcome) {
	mgr := managerWithOneConfigMap(t, scheme.Scheme)
	owner, _ := unservedObjectAndList()
	enqueueOwner := handler.EnqueueRequestForOwner(mgr.GetScheme(), mgr.GetRESTMapper(), owner)
	var calls counter
	must(t, newBuilder(t, mgr).
		For(&corev1.ConfigMap{}).
		Watches(&corev1.Secret{}, enqueueOwner).
		WatchesRawSource(source.Channel(make(chan event.GenericEvent), enqueueOwner)).
		Complete(countingReconciler(&calls)))

	expectRunsAndReconciles(t, o, mgr, &calls)
}

// lateSchemeRegistration checks that a watched type need not be in the scheme until Start.
func lateSchemeRegistration(t *testing.T, o *outcome) {
	mgr := managerWithOneConfigMap(t, runtime.NewScheme())
	var calls counter
	b := newBuilder(t, mgr).Watches(&corev1.ConfigMap{}, &handler.EnqueueRequestForObject{})
	must(t, b.Complete(countingReconciler(&calls)))

	must(t, corev1.AddToScheme(mgr.GetScheme()))

	expectRunsAndReconciles(t, o, mgr, &calls)
}

// repeatedWithPredicates checks whether the second option replaces the first or adds to it.
func repeatedWithPredicates(t *testing.T, o *outcome) {
	var firstCalled atomic.Bool
	first := predicate.NewPredicateFuncs(func(client.Object) bool {
		firstCalled.Store(true)
		return true
	})
	second := predicate.NewPredicateFuncs(func(client.Object) bool { return true })
	mgr := managerWithOneConfigMap(t, scheme.Scheme)
	var calls counter
	must(t, newBuilder(t, mgr).
		For(&corev1.ConfigMap{}, builder.WithPredicates(first), builder.WithPredicates(second)).
		Complete(countingReconciler(&calls)))

	expectRunsAndReconciles(t, o, mgr, &calls)
	o.expect(t, "the first applies", firstCalled.Load(), perLibrary{upstream: false, wherry: true})
}

// slowPredicate checks whether a controller starts although its predicate needs twice the
// CacheSyncTimeout for the initial objects.
func slowPredicate(t *testing.T, o *outcome) {
	const objects, syncTimeout = 40, 2 * time.Second
	ns := namespace(t)
	for range objects {
		configMap(t, ns, uniqueName(t), nil)
	}
	syncedCache := startCacheIn(t, ns, cache.Options{})
	must(t, syncedCache.List(t.Context(), &corev1.ConfigMapList{}))

	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	var reconciled atomic.Bool
	c, err := controller.NewUnmanaged(uniqueName(t), controller.Options{
		CacheSyncTimeout: syncTimeout,
		Reconciler: reconcile.Func(func(context.Context, reconcile.Request) (reconcile.Result, error) {
			reconciled.Store(true)
			cancel() // makes Start return
			return reconcile.Result{}, nil
		}),
	})
	must(t, err)
	slow := predicate.NewPredicateFuncs(func(client.Object) bool {
		time.Sleep(2 * syncTimeout / objects)
		return true
	})
	must(t, c.Watch(source.Kind[client.Object](syncedCache, &corev1.ConfigMap{}, &handler.EnqueueRequestForObject{}, slow)))

	err = c.Start(ctx)
	o.expect(t, "starts", err == nil && reconciled.Load(), perLibrary{upstream: false, wherry: true})
}

// startupLog checks the messages of a starting controller, and their order.
func startupLog(t *testing.T, o *outcome) {
	var messages sequence
	logger := funcr.New(func(_, line string) {
		from, to := strings.Index(line, `"msg"=`), strings.Index(line, ` "controller"=`)
		messages.add(line[from:to])
	}, funcr.Options{})

	startUnmanaged(t, controller.Options{Logger: logger}, nothing)

	within(timeout, func() bool { return messages.len() >= 3 })
	o.expect(t, "lines", &messages, `"msg"="Starting EventSource", "msg"="Starting Controller", "msg"="Starting workers"`)
}
