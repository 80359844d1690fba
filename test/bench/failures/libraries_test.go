// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package failures

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
	toolscache "k8s.io/client-go/tools/cache"
	"k8s.io/client-go/tools/events"
	"k8s.io/client-go/tools/record"
	upstream "sigs.k8s.io/controller-runtime"
	upstreamcache "sigs.k8s.io/controller-runtime/pkg/cache"
	upstreamclient "sigs.k8s.io/controller-runtime/pkg/client"
	upstreamconfig "sigs.k8s.io/controller-runtime/pkg/config"
	upstreammetrics "sigs.k8s.io/controller-runtime/pkg/metrics/server"
	upstreamreconcile "sigs.k8s.io/controller-runtime/pkg/reconcile"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/watchhttp"
	"github.com/wherry-dev/wherry/manager/config"
	metrics "github.com/wherry-dev/wherry/manager/metrics/server"
)

// This file puts Wherry and controller-runtime behind one type, so that the same workload runs on
// both. Their APIs look alike, but have distinct Go types.

// A library creates a manager whose client reads typed, unstructured and metadata objects from the
// cache. elect turns on leader election, and wherryOptions the options that only Wherry has.
type library func(restConfig *rest.Config, elect, wherryOptions bool) *program

// A program is a manager of either library, with its clients.
type program struct {
	manager
	recorder events.EventRecorder

	// Reads from the cache. informer does not wait for the sync.
	get      func(context.Context, object) error
	list     func(context.Context, objectList) error
	informer func(context.Context, object) (informer, error)

	// Reads from the server.
	liveGet  func(context.Context, object) error
	liveList func(context.Context, objectList) error

	// Writes. patch sends the whole object, and patchFrom only the difference, even if it is empty.
	create, update, patch, delete func(context.Context, object) error
	patchFrom                     func(ctx context.Context, before, after object) error

	// addController adds a controller for ConfigMaps.
	addController func(reconcileFunc) error
}

type reconcileFunc func(ctx context.Context, name string) error

// manager has the methods that are identical in both libraries.
type manager interface {
	Start(context.Context) error
	Elected() <-chan struct{}
	GetRESTMapper() meta.RESTMapper
	GetEventRecorderFor(name string) record.EventRecorder
}

type informer interface {
	AddEventHandler(toolscache.ResourceEventHandler) (toolscache.ResourceEventHandlerRegistration, error)
}

type objectList interface {
	metav1.ListInterface
	runtime.Object
}

// wherry is the library under test.
func wherry(restConfig *rest.Config, elect, wherryOptions bool) *program {
	var cacheOptions cache.Options
	var controllerOptions controller.Options
	readOptions := &client.CacheOptions{Unstructured: true}
	if wherryOptions {
		cacheOptions.DefaultNamespaces = map[string]cache.Config{namespace: {}}
		cacheOptions.SkipForbiddenNamespaces = true
		controllerOptions.FairBy = controller.ByNamespace
		readOptions.SkipUnchangedWrites = true
	}
	mgr := must(ctrl.NewManager(restConfig, ctrl.Options{
		Scheme:                  scheme.Scheme,
		Cache:                   cacheOptions,
		Client:                  client.Options{Cache: readOptions},
		Metrics:                 metrics.Options{BindAddress: "0"},
		Controller:              config.Controller{SkipNameValidation: new(true)},
		LeaderElection:          elect,
		LeaderElectionID:        leaseKey.name,
		LeaderElectionNamespace: namespace,
	}))

	c, apiReader := mgr.GetClient(), mgr.GetAPIReader()
	keyOf := client.ObjectKeyFromObject
	return &program{
		manager:  mgr,
		recorder: mgr.GetEventRecorder("test"),

		get:  func(ctx context.Context, obj object) error { return c.Get(ctx, keyOf(obj), obj) },
		list: func(ctx context.Context, list objectList) error { return c.List(ctx, list) },
		informer: func(ctx context.Context, obj object) (informer, error) {
			return mgr.GetCache().GetInformer(ctx, obj, cache.BlockUntilSynced(false))
		},

		liveGet:  func(ctx context.Context, obj object) error { return apiReader.Get(ctx, keyOf(obj), obj) },
		liveList: func(ctx context.Context, list objectList) error { return apiReader.List(ctx, list) },

		create: func(ctx context.Context, obj object) error { return c.Create(ctx, obj) },
		update: func(ctx context.Context, obj object) error { return c.Update(ctx, obj) },
		delete: func(ctx context.Context, obj object) error { return c.Delete(ctx, obj) },
		patch:  func(ctx context.Context, obj object) error { return c.Patch(ctx, obj, client.Merge) },
		patchFrom: func(ctx context.Context, before, after object) error {
			return c.Patch(ctx, after, client.MergeFrom(before))
		},

		addController: func(f reconcileFunc) error {
			reconciler := func(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
				return ctrl.Result{}, f(ctx, req.Name)
			}
			return ctrl.NewControllerManagedBy(mgr).
				For(&corev1.ConfigMap{}).
				WithOptions(controllerOptions).
				Complete(reconcile.Func(reconciler))
		},
	}
}

// controllerRuntime is the library whose results Wherry must match.
func controllerRuntime(restConfig *rest.Config, elect, _ bool) *program {
	// Exempt open watches from the config's Timeout, as Wherry does. Otherwise the Timeout would
	// cut every watch, and by accident give controller-runtime an advantage when one hangs.
	httpClient := watchhttp.Client(must(rest.HTTPClientFor(restConfig)), watchhttp.End)
	cacheOptions := upstreamcache.Options{HTTPClient: httpClient}
	readOptions := &upstreamclient.CacheOptions{Unstructured: true}
	mgr := must(upstream.NewManager(restConfig, upstream.Options{
		Scheme:                  scheme.Scheme,
		Cache:                   cacheOptions,
		Client:                  upstreamclient.Options{Cache: readOptions},
		Metrics:                 upstreammetrics.Options{BindAddress: "0"},
		Controller:              upstreamconfig.Controller{SkipNameValidation: new(true)},
		LeaderElection:          elect,
		LeaderElectionID:        leaseKey.name,
		LeaderElectionNamespace: namespace,
	}))

	c, apiReader := mgr.GetClient(), mgr.GetAPIReader()
	keyOf := upstreamclient.ObjectKeyFromObject
	return &program{
		manager:  mgr,
		recorder: mgr.GetEventRecorder("test"),

		get:  func(ctx context.Context, obj object) error { return c.Get(ctx, keyOf(obj), obj) },
		list: func(ctx context.Context, list objectList) error { return c.List(ctx, list) },
		informer: func(ctx context.Context, obj object) (informer, error) {
			return mgr.GetCache().GetInformer(ctx, obj, upstreamcache.BlockUntilSynced(false))
		},

		liveGet:  func(ctx context.Context, obj object) error { return apiReader.Get(ctx, keyOf(obj), obj) },
		liveList: func(ctx context.Context, list objectList) error { return apiReader.List(ctx, list) },

		create: func(ctx context.Context, obj object) error { return c.Create(ctx, obj) },
		update: func(ctx context.Context, obj object) error { return c.Update(ctx, obj) },
		delete: func(ctx context.Context, obj object) error { return c.Delete(ctx, obj) },
		patch:  func(ctx context.Context, obj object) error { return c.Patch(ctx, obj, upstreamclient.Merge) },
		patchFrom: func(ctx context.Context, before, after object) error {
			return c.Patch(ctx, after, upstreamclient.MergeFrom(before))
		},

		addController: func(f reconcileFunc) error {
			reconciler := func(ctx context.Context, req upstream.Request) (upstream.Result, error) {
				return upstream.Result{}, f(ctx, req.Name)
			}
			return upstream.NewControllerManagedBy(mgr).
				For(&corev1.ConfigMap{}).
				Complete(upstreamreconcile.Func(reconciler))
		},
	}
}
