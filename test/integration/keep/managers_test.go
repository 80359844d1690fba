// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/go-logr/logr/funcr"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/rest"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/reads"
	metricsserver "github.com/wherry-dev/wherry/manager/metrics/server"
)

// This file has the helpers that build managers and controllers for a fixture.

// cacheConfigurations are manager options that must make no difference to package keep.
var cacheConfigurations = map[string]func() ctrl.Options{
	"default": func() ctrl.Options { return ctrl.Options{} },
	"DisableFor": func() ctrl.Options {
		return withClientCache(client.CacheOptions{DisableFor: []client.Object{&corev1.ConfigMap{}}})
	},
	"no managedFields": func() ctrl.Options {
		return ctrl.Options{Cache: cache.Options{DefaultTransform: cache.TransformStripManagedFields()}}
	},
	"own writes not awaited": func() ctrl.Options {
		return withClientCache(client.CacheOptions{EnableReadYourWritesConsistency: new(false)})
	},
}

// withClientCache returns manager options that say how the client uses the cache.
func withClientCache(options client.CacheOptions) ctrl.Options {
	return ctrl.Options{Client: client.Options{Cache: &options}}
}

// withCacheFor returns manager options that configure the cache for one kind.
func withCacheFor(kind client.Object, options cache.ByObject) ctrl.Options {
	return ctrl.Options{Cache: cache.Options{ByObject: map[client.Object]cache.ByObject{kind: options}}}
}

// withLabelSelector returns manager options whose cache has only the matching objects of a kind.
func (f *fixture) withLabelSelector(kind client.Object, selector string) ctrl.Options {
	parsed, err := labels.Parse(selector)
	f.must(err)
	return withCacheFor(kind, cache.ByObject{Label: parsed})
}

// newManager returns a manager for the test's namespace. See managerWrites for what it has sent.
func (f *fixture) newManager(options ctrl.Options) ctrl.Manager {
	return f.newObservedManager(options, func(r *http.Request) {
		if r.Method == http.MethodGet {
			return
		}
		_, path, _ := strings.Cut(r.URL.Path, f.ns+"/")
		f.mu.Lock()
		defer f.mu.Unlock()
		f.writes = append(f.writes, r.Method+" "+path)
	})
}

// managerWrites returns the write requests of all managers so far, such as "PATCH sites/a/status".
func (f *fixture) managerWrites() []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.writes)
}

// newObservedManager returns a manager for the test's namespace that shows each request to observe.
func (f *fixture) newObservedManager(options ctrl.Options, observe func(*http.Request)) ctrl.Manager {
	restConfig := rest.CopyConfig(adminConfig)
	restConfig.Wrap(func(next http.RoundTripper) http.RoundTripper {
		return observedTransport{next: next, observe: observe}
	})
	options.Scheme = scheme
	options.Metrics = metricsserver.Options{BindAddress: "0"}
	options.Controller.SkipNameValidation = new(true) // every test's controller is named "site"
	if options.Cache.NamespaceSelector == nil {
		options.Cache.DefaultNamespaces = map[string]cache.Config{f.ns: {}}
	}

	mgr, err := ctrl.NewManager(restConfig, options)
	f.must(err)
	return mgr
}

type observedTransport struct {
	next    http.RoundTripper
	observe func(*http.Request)
}

func (t observedTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	t.observe(r)
	return t.next.RoundTrip(r)
}

// start runs a manager until stop is called or the test ends. It waits for the cache to sync.
func (f *fixture) start(mgr ctrl.Manager) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- mgr.Start(ctx) }()
	stop = sync.OnceFunc(func() {
		cancel()
		if err := <-ended; err != nil {
			f.Errorf("the manager ended with %v", err)
		}
	})
	f.Cleanup(stop)

	if !mgr.GetCache().WaitForCacheSync(f.Context()) {
		f.Fatalf("the cache has not synced (error of the context: %v)", f.Context().Err())
	}
	return stop
}

// syncFunc is the part of a reconciler that runs inside keep.Status.
type syncFunc = func(context.Context, *Site) (ctrl.Result, error)

// statusReconciler returns a reconciler that reads a Site, and runs work inside keep.Status.
func statusReconciler(c client.Client, work syncFunc) reconcile.Func {
	return func(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
		var site Site
		if err := c.Get(ctx, req.NamespacedName, &site); err != nil {
			return ctrl.Result{}, err
		}
		return keep.Status(ctx, c, &site, work)
	}
}

// reconcileTimes runs work in successive reconciles of a real controller, and returns the error of
// each. Apply needs a controller's context to recognize calls that belong to the same reconcile.
func (f *fixture) reconcileTimes(times int, work func(context.Context) error) []error {
	results := make(chan error, times)
	reconciler := reconcile.Func(func(ctx context.Context, _ ctrl.Request) (ctrl.Result, error) {
		if len(results) == times {
			return ctrl.Result{}, nil
		}
		results <- work(ctx)
		return ctrl.Result{RequeueAfter: pollInterval}, nil
	})
	mgr := f.newManager(ctrl.Options{})
	f.must(ctrl.NewControllerManagedBy(mgr).For(&Site{}).Complete(reconciler))

	stop := f.start(mgr)
	f.waitUntilTrue("all reconciles have run", func() bool { return len(results) == times })
	stop()

	errs := make([]error, times)
	for i := range errs {
		errs[i] = <-results
	}
	return errs
}

func (f *fixture) reconcileOnce(work func(context.Context) error) error {
	return f.reconcileTimes(1, work)[0]
}

// withAllKindsWatched imitates the context of a controller that watches every kind.
func withAllKindsWatched(ctx context.Context) context.Context {
	return reads.WithWatcher(ctx, allKindsWatcher{})
}

type allKindsWatcher struct{}

func (allKindsWatcher) Watches(schema.GroupKind) bool { return true }

// recordLog returns a context with a logger, and a function that returns what has been logged.
func recordLog(t *testing.T) (ctx context.Context, readLog func() string) {
	var mu sync.Mutex
	var log strings.Builder
	write := func(_, line string) {
		mu.Lock()
		defer mu.Unlock()
		log.WriteString(line)
	}
	readLog = func() string {
		mu.Lock()
		defer mu.Unlock()
		return log.String()
	}
	return ctrl.LoggerInto(t.Context(), funcr.New(write, funcr.Options{})), readLog
}
