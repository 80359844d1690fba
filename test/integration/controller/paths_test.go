// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/workqueue"
	"k8s.io/utils/ptr"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/handler"
	"github.com/wherry-dev/wherry/controller/predicate"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/controller/source"
	"github.com/wherry-dev/wherry/manager/config"
	"github.com/wherry-dev/wherry/manager/metrics/server"
)

// quiet is how long a test waits for something that should not happen.
const quiet = 300 * time.Millisecond

// fixture is a namespace, and a manager that only watches this namespace. It is not started yet.
type fixture struct {
	*testing.T
	namespace string
	mgr       ctrl.Manager
	client    client.Client // without a cache
}

func newFixture(t *testing.T, change ...func(*ctrl.Options)) *fixture {
	t.Helper()
	c, err := client.New(cfg, client.Options{Scheme: scheme})
	if err != nil {
		t.Fatal(err)
	}
	ns := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{GenerateName: strings.ToLower(t.Name()) + "-"}}
	f := &fixture{T: t, client: c}
	f.create(ns)
	f.namespace = ns.Name
	f.mgr = f.manager(change...)
	return f
}

func (f *fixture) manager(change ...func(*ctrl.Options)) ctrl.Manager {
	f.Helper()
	o := ctrl.Options{
		Scheme: scheme, Metrics: server.Options{BindAddress: "0"}, Controller: config.Controller{CacheSyncTimeout: timeout},
		Cache: cache.Options{DefaultNamespaces: map[string]cache.Config{f.namespace: {}}},
	}
	for _, c := range change {
		c(&o)
	}
	mgr, err := ctrl.NewManager(cfg, o)
	if err != nil {
		f.Fatal(err)
	}
	return mgr
}

// run calls start until the test ends or the returned function is called, which waits for it.
func (f *fixture) run(what string, start func(context.Context) error) (stop func()) {
	f.Helper()
	ctx, cancel := context.WithCancel(f.Context())
	ended := make(chan error, 1)
	go func() { ended <- start(ctx) }()
	stop = sync.OnceFunc(func() {
		cancel()
		if err := <-ended; err != nil {
			f.Errorf("%s ended with %v", what, err)
		}
	})
	f.Cleanup(stop)
	return stop
}

func (f *fixture) create(obj client.Object) {
	f.Helper()
	if err := f.client.Create(f.Context(), obj); err != nil {
		f.Fatal(err)
	}
}

// patch changes the labels or annotations of an object.
func (f *fixture) patch(obj client.Object, patch string) {
	f.Helper()
	if err := f.client.Patch(f.Context(), obj, client.RawPatch(types.MergePatchType, []byte(patch))); err != nil {
		f.Fatal(err)
	}
}

func (f *fixture) configMap(name string, labels map[string]string) *corev1.ConfigMap {
	return &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: f.namespace, Name: name, Labels: labels}}
}

// secretOf creates a Secret with a ConfigMap as its controller or as another owner. The ConfigMap does not exist, because For would
// watch it too. The finalizer keeps the garbage collector from deleting the Secret before a cache has listed it.
func (f *fixture) secretOf(name, owner string, isController bool, labels map[string]string) *corev1.Secret {
	return &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: f.namespace, Name: name, Labels: labels, Finalizers: []string{"example.com/stays"}, OwnerReferences: []metav1.OwnerReference{
		{APIVersion: "v1", Kind: "ConfigMap", Name: owner, UID: types.UID(owner + "-uid"), Controller: ptr.To(isController)},
	}}}
}

// expectCount checks that a key has been reconciled n times, and that no further reconcile follows.
// Take n before the event, or it may include the reconcile that must not happen.
func (s *seen) expectCount(t *testing.T, what, key string, n int) {
	t.Helper()
	time.Sleep(quiet) // nothing to wait for
	if got := s.count(key); got != n {
		t.Errorf("%s: %q was reconciled %d times, want %d", what, key, got, n)
	}
}

// expectMore waits until a key has been reconciled more than n times.
func (s *seen) expectMore(t *testing.T, what, key string, n int) {
	t.Helper()
	for deadline := time.Now().Add(timeout); s.count(key) <= n; time.Sleep(pollInterval) {
		if time.Now().After(deadline) {
			t.Fatalf("%s: %q was reconciled %d times within %s", what, key, s.count(key), timeout)
		}
	}
}

func (s *seen) reset() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.keys = nil
}

var red, blue = map[string]string{"color": "red"}, map[string]string{"color": "blue"}

func isRed(obj client.Object) bool { return obj.GetLabels()["color"] == "red" }

// TestPredicateScopeOnServer checks which events the predicates of For, Owns and WithEventFilter get.
func TestPredicateScopeOnServer(t *testing.T) {
	f := newFixture(t)
	var guarded, filtered, everyOwner, controllers seen
	var called sync.Map
	counting := predicate.NewPredicateFuncs(func(obj client.Object) bool {
		called.Store(obj.GetName(), true)
		return true
	})
	onlyRed := predicate.NewPredicateFuncs(isRed)
	for name, build := range map[string]func(*ctrl.Builder) error{
		"guarded": func(b *ctrl.Builder) error {
			return b.For(&corev1.ConfigMap{}, builder.WithPredicates(onlyRed)).Owns(&corev1.Secret{}, builder.WithPredicates(counting)).Complete(&guarded)
		},
		"filtered": func(b *ctrl.Builder) error {
			return b.For(&corev1.ConfigMap{}).Owns(&corev1.Secret{}).WithEventFilter(onlyRed).Complete(&filtered)
		},
		"every-owner": func(b *ctrl.Builder) error {
			return b.For(&corev1.ConfigMap{}).Owns(&corev1.Secret{}, builder.MatchEveryOwner).Complete(&everyOwner)
		},
		"controllers": func(b *ctrl.Builder) error {
			return b.For(&corev1.ConfigMap{}).Owns(&corev1.Secret{}).Complete(&controllers)
		},
	} {
		if err := build(ctrl.NewControllerManagedBy(f.mgr).Named(name)); err != nil {
			t.Fatal(err)
		}
	}
	f.run("the manager", f.mgr.Start)
	f.create(f.configMap("r", red))
	f.create(f.configMap("u", blue))
	guarded.want(t, "For with a predicate", "r")
	guarded.expectCount(t, "For with a predicate", "u", 0)
	filtered.want(t, "WithEventFilter", "r")
	filtered.expectCount(t, "WithEventFilter", "u", 0)

	guarded.reset()
	filtered.reset()
	for _, s := range []*corev1.Secret{f.secretOf("of-r", "r", true, nil), f.secretOf("of-u", "u", true, nil), f.secretOf("second", "plain", false, nil), {ObjectMeta: metav1.ObjectMeta{Namespace: f.namespace, Name: "free"}}} {
		f.create(s)
	}
	guarded.want(t, "Owns beside a predicate of For", "r")
	guarded.want(t, "Owns beside a predicate of For", "u")
	filtered.expectCount(t, "WithEventFilter judges the child itself", "r", 0)
	everyOwner.want(t, "MatchEveryOwner", "plain")
	controllers.expectCount(t, "Owns", "plain", 0)
	for _, name := range []string{"of-r", "of-u", "second", "free"} {
		// The event may reach this predicate after the keys above were reconciled.
		for deadline := time.Now().Add(timeout); ; time.Sleep(pollInterval) {
			if _, ok := called.Load(name); ok {
				break
			}
			if time.Now().After(deadline) {
				t.Fatalf("the predicate of Owns was not called for %q", name)
			}
		}
	}
}

// TestForms builds controllers that get their objects in every form.
func TestForms(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	asMetadata := func() client.Object {
		m := &metav1.PartialObjectMetadata{}
		m.SetGroupVersionKind(schema.GroupVersionKind{Version: "v1", Kind: "ConfigMap"})
		return m
	}
	asMap := func() client.Object {
		m := &unstructured.Unstructured{}
		m.SetGroupVersionKind(schema.GroupVersionKind{Version: "v1", Kind: "ConfigMap"})
		return m
	}
	cases := map[string]struct {
		obj    client.Object
		opts   []builder.ForOption
		owns   []builder.OwnsOption
		passed string
	}{
		"typed":         {obj: &corev1.ConfigMap{}, passed: "*v1.ConfigMap"},
		"only-metadata": {obj: &corev1.ConfigMap{}, opts: []builder.ForOption{builder.OnlyMetadata}, owns: []builder.OwnsOption{builder.OnlyMetadata}, passed: "*v1.PartialObjectMetadata"},
		"metadata":      {obj: asMetadata(), passed: "*v1.PartialObjectMetadata"},
		"unstructured":  {obj: asMap(), passed: "*unstructured.Unstructured"},
	}
	all := map[string]*seen{}
	forms := sync.Map{}
	for name, c := range cases {
		s := &seen{}
		all[name] = s
		note := predicate.NewPredicateFuncs(func(obj client.Object) bool {
			forms.Store(name, fmt.Sprintf("%T", obj))
			return true
		})
		opts := append(slices.Clone(c.opts), builder.WithPredicates(note))
		if err := ctrl.NewControllerManagedBy(f.mgr).Named(name).For(c.obj, opts...).Owns(&corev1.Secret{}, c.owns...).Complete(s); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
	}
	f.run("the manager", f.mgr.Start)
	f.create(f.configMap("m", nil))
	f.create(f.secretOf("s", "owner", true, nil))
	for name, c := range cases {
		all[name].want(t, name+": For", "m")
		all[name].want(t, name+": Owns", "owner")
		if form, _ := forms.Load(name); form != c.passed {
			t.Errorf("%s: the predicate got a %v, want %s", name, form, c.passed)
		}
	}
}

// TestTypedRequests uses a request type of the test.
func TestTypedRequests(t *testing.T) {
	t.Parallel()
	type tenant struct{ Name string }
	f := newFixture(t)
	var got sync.Map
	toTenant := handler.TypedEnqueueRequestsFromMapFunc(func(_ context.Context, obj client.Object) []tenant {
		return []tenant{{Name: obj.GetLabels()["tenant"]}}
	})
	err := builder.TypedControllerManagedBy[tenant](f.mgr).Named("tenants").
		Watches(&corev1.ConfigMap{}, toTenant, builder.WithPredicates(predicate.NewPredicateFuncs(func(obj client.Object) bool { return obj.GetLabels()["tenant"] != "" }))).
		WatchesMetadata(&corev1.Secret{}, toTenant).
		WatchesRawSource(source.TypedFunc[tenant](func(_ context.Context, q workqueue.TypedRateLimitingInterface[tenant]) error {
			q.Add(tenant{"raw"})
			return nil
		})).
		Complete(reconcile.TypedFunc[tenant](func(_ context.Context, key tenant) (reconcile.Result, error) {
			got.Store(key, true)
			return reconcile.Result{}, nil
		}))
	if err != nil {
		t.Fatal(err)
	}
	f.run("the manager", f.mgr.Start)
	f.create(f.configMap("m", map[string]string{"tenant": "a"}))
	f.create(&corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: f.namespace, Name: "s", Labels: map[string]string{"tenant": "b"}}})
	for _, name := range []string{"a", "b", "raw"} {
		for deadline := time.Now().Add(timeout); ; time.Sleep(pollInterval) {
			if _, ok := got.Load(tenant{name}); ok {
				break
			}
			if time.Now().After(deadline) {
				t.Fatalf("the tenant %q was not reconciled", name)
			}
		}
	}
	if _, ok := got.Load(tenant{}); ok {
		t.Error("the predicate accepted an object without a tenant")
	}
}

// TestWithOptions checks that the builder passes its options to the controller: the number of workers, a rate limiter, the timeout,
// and the recovery from panics.
func TestWithOptions(t *testing.T) {
	f := newFixture(t)
	const workers = 3
	var inside, tries atomic.Int32
	together, slow := make(chan struct{}), make(chan error, 1)
	limiter := &countingLimiter{TypedRateLimiter: workqueue.DefaultTypedControllerRateLimiter[reconcile.Request]()}
	reconciler := reconcile.Func(func(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
		switch {
		case req.Name == "panics" && tries.Add(1) == 1:
			panic("boom")
		case req.Name == "slow":
			<-ctx.Done()
			slow <- context.Cause(ctx)
		case strings.HasPrefix(req.Name, "side"):
			if inside.Add(1) == workers {
				close(together)
			}
			<-together
		}
		return reconcile.Result{}, nil
	})
	err := ctrl.NewControllerManagedBy(f.mgr).For(&corev1.ConfigMap{}, builder.WithPredicates(predicate.NewPredicateFuncs(func(obj client.Object) bool { return obj.GetLabels()["try"] == "yes" }))).
		WithOptions(controller.Options{MaxConcurrentReconciles: workers, RateLimiter: limiter, ReconciliationTimeout: time.Second}).
		Complete(reconciler)
	if err != nil {
		t.Fatal(err)
	}
	f.run("the manager", f.mgr.Start)
	try := map[string]string{"try": "yes"}
	for i := range workers {
		f.create(f.configMap(fmt.Sprint("side-", i), try))
	}
	select {
	case <-together:
	case <-time.After(timeout):
		t.Fatalf("%d reconciles at a time, want %d", inside.Load(), workers)
	}
	f.create(f.configMap("slow", try))
	select {
	case err := <-slow:
		if err == nil || !strings.Contains(err.Error(), "ReconciliationTimeout") {
			t.Errorf("the slow reconcile's context ended with %v", err)
		}
	case <-time.After(timeout):
		t.Fatal("the slow reconcile was not cancelled")
	}
	f.create(f.configMap("panics", try))
	for deadline := time.Now().Add(timeout); tries.Load() < 2; time.Sleep(pollInterval) {
		if time.Now().After(deadline) {
			t.Fatal("a key whose reconcile panicked was not retried")
		}
	}
	if n := limiter.called.Load(); n != 1 {
		t.Errorf("the rate limiter was called %d times, want one call for the key that panicked", n)
	}
}

// countingLimiter counts the calls of When.
type countingLimiter struct {
	workqueue.TypedRateLimiter[reconcile.Request]
	called atomic.Int32
}

func (l *countingLimiter) When(req reconcile.Request) time.Duration {
	l.called.Add(1)
	return l.TypedRateLimiter.When(req)
}

// TestUnmanaged runs a controller without adding it to a manager, stops and restarts it, and removes one of its watches in between.
func TestUnmanaged(t *testing.T) {
	f := newFixture(t)
	f.run("the manager", f.mgr.Start)
	var s seen
	c, err := controller.NewUnmanaged("unmanaged", controller.Options{Reconciler: &s, CacheSyncTimeout: timeout})
	if err != nil {
		t.Fatal(err)
	}
	watch := func(obj client.Object) source.Source {
		return source.Kind(f.mgr.GetCache(), obj, handler.EventHandler(&handler.EnqueueRequestForObject{}))
	}
	watching, unwatch := context.WithCancel(t.Context())
	defer unwatch()
	if err := errors.Join(c.Watch(watch(&corev1.ConfigMap{})), c.Watch(source.Until(watching, watch(&corev1.Secret{})))); err != nil {
		t.Fatal(err)
	}
	stop := f.run("the controller", c.Start)
	m := f.configMap("m", nil)
	secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: f.namespace, Name: "secret"}}
	f.create(m)
	f.create(secret)
	s.want(t, "the first run", "m")
	s.want(t, "a watch for a time", "secret")

	secrets := s.count("secret")
	unwatch()
	s.expectCount(t, "a removed watch", "secret", secrets) // what was under way is over
	n := s.count("m")
	f.patch(secret, `{"metadata":{"labels":{"a":"b"}}}`)
	f.patch(m, `{"metadata":{"labels":{"a":"b"}}}`)
	s.expectMore(t, "the watch that stays", "m", n)
	s.expectCount(t, "a watch taken away", "secret", secrets)

	stop()
	n = s.count("m")
	f.patch(m, `{"metadata":{"labels":{"a":"c"}}}`)
	s.expectCount(t, "a stopped controller", "m", n)
	stop = f.run("the controller, again", c.Start)
	s.expectMore(t, "the second run", "m", n)
	if got := s.count("secret"); got != secrets {
		t.Errorf("the removed watch is active in the second run: %d reconciles", got-secrets)
	}
	stop()
}

// TestWarmup checks that a replica that waits for the lease has synced caches, and starts to reconcile at once when it is elected.
func TestWarmup(t *testing.T) {
	elected := func(o *ctrl.Options) {
		o.LeaderElection, o.LeaderElectionID, o.LeaderElectionNamespace = true, "warm", "default"
		o.LeaderElectionReleaseOnCancel = true
		o.LeaseDuration, o.RenewDeadline, o.RetryPeriod = ptr.To(15*time.Second), ptr.To(10*time.Second), ptr.To(100*time.Millisecond) // the first leader releases the lease, so these times do not matter
		o.Controller.EnableWarmup = ptr.To(true)
		o.Controller.SkipNameValidation = ptr.To(true)
	}
	f := newFixture(t, elected)
	var first, second seen
	if err := ctrl.NewControllerManagedBy(f.mgr).For(&corev1.ConfigMap{}).Complete(&first); err != nil {
		t.Fatal(err)
	}
	other := f.manager(elected)
	var events atomic.Int32
	listening := predicate.NewPredicateFuncs(func(client.Object) bool {
		events.Add(1)
		return true
	})
	if err := ctrl.NewControllerManagedBy(other).For(&corev1.ConfigMap{}, builder.WithPredicates(listening)).Complete(&second); err != nil {
		t.Fatal(err)
	}
	f.create(f.configMap("m", nil))
	stop := f.run("the first manager", f.mgr.Start)
	first.want(t, "the leader", "m")
	f.run("the second manager", other.Start)
	for deadline := time.Now().Add(timeout); events.Load() == 0; time.Sleep(pollInterval) {
		if time.Now().After(deadline) {
			t.Fatal("the source of the waiting replica was not started")
		}
	}
	second.expectCount(t, "the waiting replica", "m", 0)
	stop()
	second.want(t, "the new leader", "m")
}

// TestClassicQueue runs a controller with client-go's queue.
func TestClassicQueue(t *testing.T) {
	f := newFixture(t, func(o *ctrl.Options) { o.Controller.UsePriorityQueue = ptr.To(false) })
	var s seen
	if err := ctrl.NewControllerManagedBy(f.mgr).For(&corev1.ConfigMap{}).Complete(&s); err != nil {
		t.Fatal(err)
	}
	f.run("the manager", f.mgr.Start)
	f.create(f.configMap("m", nil))
	s.want(t, "the classic queue", "m")
}
