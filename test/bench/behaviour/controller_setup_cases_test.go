// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package behaviour

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"github.com/go-logr/logr/funcr"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/config"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	metricsserver "sigs.k8s.io/controller-runtime/pkg/metrics/server"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"
)

// setupCases are about what a program may do before its controllers start.
func setupCases() []testCase {
	return slices.Concat(setupAcceptedCases(), setupMockCases(), setupRunningCases())
}

// setupBareMock has the methods that controller.New calls.
type setupBareMock struct {
	manager.Manager
	options config.Controller
	added   manager.Runnable
}

func (m *setupBareMock) GetControllerOptions() config.Controller { return m.options }
func (m *setupBareMock) GetHTTPClient() *http.Client             { return nil }
func (m *setupBareMock) Add(r manager.Runnable) error            { m.added = r; return nil }

// setupMock is the manager of a unit test of SetupWithManager.
type setupMock struct{ setupBareMock }

func (*setupMock) GetScheme() *runtime.Scheme     { return scheme.Scheme }
func (*setupMock) GetCache() cache.Cache          { return nil }
func (*setupMock) GetRESTMapper() meta.RESTMapper { return nil }
func (*setupMock) GetLogger() logr.Logger         { return logr.Discard() }

// setupNilSafe is a reconciler that works through a nil pointer.
type setupNilSafe struct{}

func (*setupNilSafe) Reconcile(context.Context, reconcile.Request) (reconcile.Result, error) {
	return reconcile.Result{Priority: new(7)}, nil
}

func setupAcceptedCases() []testCase {
	accepts := func(name string, define func(*builder.Builder) *builder.Builder) testCase {
		return testCase{"controller", "setup: " + name, "", func(t *testing.T, o *outcome) {
			o.note("complete", define(ctrl.NewControllerManagedBy(idleManager(t)).Named(uniqueName(t))).Complete(nothing))
		}}
	}
	cm, itself := &corev1.ConfigMap{}, &handler.EnqueueRequestForObject{}
	return []testCase{
		accepts("a nil predicate", func(b *builder.Builder) *builder.Builder {
			return b.For(cm, builder.WithPredicates(nil)).WithEventFilter(nil)
		}),
		accepts("a nil handler", func(b *builder.Builder) *builder.Builder { return b.Watches(cm, nil) }),
		accepts("a nil object", func(b *builder.Builder) *builder.Builder { return b.For(cm).Owns(nil).Watches(nil, itself) }),
		accepts("For with nil", func(b *builder.Builder) *builder.Builder { return b.For(nil).Watches(cm, itself) }),
		accepts("a nil source", func(b *builder.Builder) *builder.Builder {
			return b.WatchesRawSource(nil).WatchesRawSource(source.Func(nil)).WatchesRawSource((*source.Informer)(nil))
		}),
		accepts("a negative time limit", func(b *builder.Builder) *builder.Builder {
			return b.For(cm).WithOptions(controller.Options{CacheSyncTimeout: -1})
		}),
		{"controller", "setup: a nil function or pointer as the reconciler", "", func(t *testing.T, o *outcome) {
			b := ctrl.NewControllerManagedBy(idleManager(t)).For(cm)
			o.note("none", b.Named(uniqueName(t)).Complete(nil))
			o.note("function", b.Named(uniqueName(t)).Complete(reconcile.Func(nil)))
			c, err := b.Named(uniqueName(t)).Build((*setupNilSafe)(nil))
			must(t, err)
			result, err := c.Reconcile(t.Context(), request("a"))
			must(t, err)
			o.note("pointer", *result.Priority)
		}},
		{"controller", "setup: a log constructor that is not ready", "", func(t *testing.T, o *outcome) {
			var later *logr.Logger
			o.note("complete", tried(func() {
				must(t, ctrl.NewControllerManagedBy(idleManager(t)).Named(uniqueName(t)).For(cm).
					WithLogConstructor(func(*reconcile.Request) logr.Logger { return *later }).Complete(nothing))
			}))
		}},
	}
}

func setupMockCases() []testCase {
	return []testCase{
		{"controller", "setup: a mock manager without a cache", "", func(t *testing.T, o *outcome) {
			mgr := &setupMock{}
			must(t, ctrl.NewControllerManagedBy(mgr).Named(uniqueName(t)).For(&corev1.ConfigMap{}).Owns(&corev1.Pod{}).Complete(nothing))
			o.note("start", part(t, "must create Kind with a non-nil cache", mgr.added.Start(soon(t, timeout))))
		}},
		{"controller", "setup: a nil channel", "", func(t *testing.T, o *outcome) {
			mgr := &setupMock{}
			var events chan event.GenericEvent
			must(t, ctrl.NewControllerManagedBy(mgr).Named(uniqueName(t)).
				WatchesRawSource(source.Channel(events, &handler.EnqueueRequestForObject{})).Complete(nothing))
			o.note("start", part(t, "must specify Channel.Source", mgr.added.Start(soon(t, timeout))))
		}},
		{"controller", "setup: a mock manager without a logger", "", func(t *testing.T, o *outcome) {
			o.note("new", tried(func() {
				must(t, errorOf(controller.New(uniqueName(t), &setupBareMock{}, controller.Options{Reconciler: nothing})))
			}))
		}},
		{"controller", "setup: negative defaults of the manager", "", func(_ *testing.T, o *outcome) {
			var opts controller.Options
			opts.DefaultFromConfig(config.Controller{MaxConcurrentReconciles: -1, CacheSyncTimeout: -1})
			o.note("workers", opts.MaxConcurrentReconciles)
			o.note("time limit", opts.CacheSyncTimeout)
		}},
	}
}

// setupRun starts a manager in a namespace with the ConfigMap a, and notes whether that is reconciled.
func setupRun(t *testing.T, o *outcome, s *runtime.Scheme, define func(manager.Manager, *builder.Builder, reconcile.Reconciler) error) {
	ns := namespace(t)
	configMap(t, ns, "a", nil)
	mgr, err := ctrl.NewManager(rest.CopyConfig(server), ctrl.Options{
		Scheme: s, Metrics: metricsserver.Options{BindAddress: "0"}, Cache: cache.Options{DefaultNamespaces: map[string]cache.Config{ns: {}}},
	})
	must(t, err)
	var n counter
	must(t, define(mgr, ctrl.NewControllerManagedBy(mgr).Named(uniqueName(t)), reconcile.Func(func(_ context.Context, r reconcile.Request) (reconcile.Result, error) {
		n.add(r.Name)
		return reconcile.Result{}, nil
	})))
	stop := start(t, mgr)
	o.note("reconciled", within(timeout, func() bool { return n.of("a") > 0 }))
	o.note("stop", stop())
}

func setupRunningCases() []testCase {
	return []testCase{
		{"controller", "setup: an owner whose kind is not installed", "", func(t *testing.T, o *outcome) {
			setupRun(t, o, scheme.Scheme, func(mgr manager.Manager, b *builder.Builder, r reconcile.Reconciler) error {
				absent, _ := unserved()
				owner := handler.EnqueueRequestForOwner(mgr.GetScheme(), mgr.GetRESTMapper(), absent)
				return b.For(&corev1.ConfigMap{}).Watches(&corev1.Secret{}, owner).
					WatchesRawSource(source.Channel(make(chan event.GenericEvent), owner)).Complete(r)
			})
		}},
		{"controller", "setup: a type enters the scheme after Complete", "", func(t *testing.T, o *outcome) {
			setupRun(t, o, runtime.NewScheme(), func(mgr manager.Manager, b *builder.Builder, r reconcile.Reconciler) error {
				return errors.Join(b.Watches(&corev1.ConfigMap{}, &handler.EnqueueRequestForObject{}).Complete(r), corev1.AddToScheme(mgr.GetScheme()))
			})
		}},
		{"controller", "setup: two WithPredicates", "if a watch has two WithPredicates, both apply", func(t *testing.T, o *outcome) {
			var n counter
			counting := func(name string) builder.Predicates {
				return builder.WithPredicates(predicate.NewPredicateFuncs(func(client.Object) bool { return n.add(name) > 0 }))
			}
			setupRun(t, o, scheme.Scheme, func(_ manager.Manager, b *builder.Builder, r reconcile.Reconciler) error {
				return b.For(&corev1.ConfigMap{}, counting("first"), counting("second")).Complete(r)
			})
			o.note("the first applies", n.of("first") > 0)
		}},
		{"controller", "setup: a predicate that is slower than the time limit", "CacheSyncTimeout does not end a controller whose predicates and handlers make progress", func(t *testing.T, o *outcome) {
			o.note("starts", setupSlowPredicate(t))
		}},
		{"controller", "setup: the log of a start", "", func(t *testing.T, o *outcome) {
			var lines sequence
			logger := funcr.New(func(_, args string) {
				lines.add(args[strings.Index(args, `"msg"=`):strings.Index(args, ` "controller"=`)])
			}, funcr.Options{})
			startUnmanaged(t, controller.Options{Logger: logger}, nothing)
			within(timeout, func() bool { return lines.len() >= 3 })
			o.note("lines", &lines)
		}},
	}
}

// setupSlowPredicate reports whether a controller starts although its predicate needs twice the time limit for all objects.
func setupSlowPredicate(t *testing.T) bool {
	const objects, limit = 40, 2 * time.Second
	ns := namespace(t)
	for range objects {
		configMap(t, ns, uniqueName(t), nil)
	}
	filled := running(t, server, cache.Options{DefaultNamespaces: map[string]cache.Config{ns: {}}})
	must(t, filled.List(t.Context(), &corev1.ConfigMapList{}))
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	var n counter
	c, err := controller.NewUnmanaged(uniqueName(t), controller.Options{CacheSyncTimeout: limit,
		Reconciler: reconcile.Func(func(context.Context, reconcile.Request) (reconcile.Result, error) {
			n.add("runs")
			cancel()
			return reconcile.Result{}, nil
		})})
	must(t, err)
	slow := predicate.NewPredicateFuncs(func(client.Object) bool { time.Sleep(2 * limit / objects); return true })
	must(t, c.Watch(source.Kind[client.Object](filled, &corev1.ConfigMap{}, &handler.EnqueueRequestForObject{}, slow)))
	return c.Start(ctx) == nil && n.of("runs") > 0
}
