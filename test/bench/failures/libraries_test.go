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

// A library makes a manager whose client reads all forms from the cache, with or without leader election. With options,
// Wherry caches one namespace, skips unchanged writes and forbidden namespaces, and lets namespaces take turns.
type library func(c *rest.Config, elect, options bool) *program

// A program is a manager of either library.
type program struct {
	manager
	get, liveGet, create, update, patch, delete func(context.Context, object) error

	// patchFrom sends the difference between two objects, also if there is none.
	patchFrom func(ctx context.Context, before, after object) error

	list, liveList func(context.Context, objectList) error
	informer       func(context.Context, object) (informer, error)
	recorder       events.EventRecorder
	// control adds a controller for ConfigMaps.
	control func(reconcile func(ctx context.Context, name string) error) error
}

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

func wherry(c *rest.Config, elect, options bool) *program {
	var caching cache.Options
	var controlling controller.Options
	if options {
		caching = cache.Options{DefaultNamespaces: map[string]cache.Config{namespace: {}}, SkipForbiddenNamespaces: true}
		controlling.FairBy = controller.ByNamespace
	}
	m := must(ctrl.NewManager(c, ctrl.Options{
		Cache: caching, Client: client.Options{Cache: &client.CacheOptions{Unstructured: true, SkipUnchangedWrites: options}},
		Scheme: scheme.Scheme, Metrics: metrics.Options{BindAddress: "0"}, Controller: config.Controller{SkipNameValidation: new(true)},
		LeaderElection: elect, LeaderElectionID: leaseKey.name, LeaderElectionNamespace: namespace,
	}))
	cached, live := m.GetClient(), m.GetAPIReader()
	return &program{
		manager:  m,
		get:      func(ctx context.Context, o object) error { return cached.Get(ctx, client.ObjectKeyFromObject(o), o) },
		list:     func(ctx context.Context, l objectList) error { return cached.List(ctx, l) },
		liveGet:  func(ctx context.Context, o object) error { return live.Get(ctx, client.ObjectKeyFromObject(o), o) },
		liveList: func(ctx context.Context, l objectList) error { return live.List(ctx, l) },
		create:   func(ctx context.Context, o object) error { return cached.Create(ctx, o) },
		update:   func(ctx context.Context, o object) error { return cached.Update(ctx, o) },
		patch:    func(ctx context.Context, o object) error { return cached.Patch(ctx, o, client.Merge) },
		patchFrom: func(ctx context.Context, before, o object) error {
			return cached.Patch(ctx, o, client.MergeFrom(before))
		},
		delete: func(ctx context.Context, o object) error { return cached.Delete(ctx, o) },
		informer: func(ctx context.Context, o object) (informer, error) {
			return m.GetCache().GetInformer(ctx, o, cache.BlockUntilSynced(false))
		},
		recorder: m.GetEventRecorder("test"),
		control: func(f func(context.Context, string) error) error {
			return ctrl.NewControllerManagedBy(m).For(&corev1.ConfigMap{}).WithOptions(controlling).Complete(reconcile.Func(
				func(ctx context.Context, r ctrl.Request) (ctrl.Result, error) { return ctrl.Result{}, f(ctx, r.Name) }))
		},
	}
}

func controllerRuntime(c *rest.Config, elect, _ bool) *program {
	m := must(upstream.NewManager(c, upstream.Options{
		// Otherwise the config's Timeout would cut each watch, which is a fault, but also ends one that hangs.
		Cache:  upstreamcache.Options{HTTPClient: watchhttp.Client(must(rest.HTTPClientFor(c)), watchhttp.End)},
		Client: upstreamclient.Options{Cache: &upstreamclient.CacheOptions{Unstructured: true}},
		Scheme: scheme.Scheme, Metrics: upstreammetrics.Options{BindAddress: "0"}, Controller: upstreamconfig.Controller{SkipNameValidation: new(true)},
		LeaderElection: elect, LeaderElectionID: leaseKey.name, LeaderElectionNamespace: namespace,
	}))
	cached, live := m.GetClient(), m.GetAPIReader()
	return &program{
		manager: m,
		get: func(ctx context.Context, o object) error {
			return cached.Get(ctx, upstreamclient.ObjectKeyFromObject(o), o)
		},
		list: func(ctx context.Context, l objectList) error { return cached.List(ctx, l) },
		liveGet: func(ctx context.Context, o object) error {
			return live.Get(ctx, upstreamclient.ObjectKeyFromObject(o), o)
		},
		liveList: func(ctx context.Context, l objectList) error { return live.List(ctx, l) },
		create:   func(ctx context.Context, o object) error { return cached.Create(ctx, o) },
		update:   func(ctx context.Context, o object) error { return cached.Update(ctx, o) },
		patch:    func(ctx context.Context, o object) error { return cached.Patch(ctx, o, upstreamclient.Merge) },
		patchFrom: func(ctx context.Context, before, o object) error {
			return cached.Patch(ctx, o, upstreamclient.MergeFrom(before))
		},
		delete: func(ctx context.Context, o object) error { return cached.Delete(ctx, o) },
		informer: func(ctx context.Context, o object) (informer, error) {
			return m.GetCache().GetInformer(ctx, o, upstreamcache.BlockUntilSynced(false))
		},
		recorder: m.GetEventRecorder("test"),
		control: func(f func(context.Context, string) error) error {
			return upstream.NewControllerManagedBy(m).For(&corev1.ConfigMap{}).Complete(upstreamreconcile.Func(
				func(ctx context.Context, r upstream.Request) (upstream.Result, error) {
					return upstream.Result{}, f(ctx, r.Name)
				}))
		},
	}
}
