// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package builder

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"
	"github.com/go-logr/logr/funcr"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	toolscache "k8s.io/client-go/tools/cache"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/cache/informertest"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller"
	"github.com/wherry-dev/wherry/controller/controllertest"
	"github.com/wherry-dev/wherry/controller/event"
	"github.com/wherry-dev/wherry/controller/handler"
	"github.com/wherry-dev/wherry/controller/predicate"
	"github.com/wherry-dev/wherry/controller/priorityqueue"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/controller/source"
	"github.com/wherry-dev/wherry/manager"
	"github.com/wherry-dev/wherry/manager/config"
)

var (
	setKind = appsv1.SchemeGroupVersion.WithKind("ReplicaSet")
	podKind = corev1.SchemeGroupVersion.WithKind("Pod")
	mapKind = corev1.SchemeGroupVersion.WithKind("ConfigMap")
)

// fakeManager is a manager without a server. The test sends the events of its
// informers.
type fakeManager struct {
	manager.Manager
	t      *testing.T
	scheme *runtime.Scheme
	mapper meta.RESTMapper
	cache  *informertest.FakeInformers
	config config.Controller
	log    logr.Logger
	http   *http.Client
	added  []manager.Runnable

	mu   sync.Mutex
	seen []string
}

func newFakeManager(t *testing.T) *fakeManager {
	t.Helper()
	scheme := runtime.NewScheme()
	if err := errors.Join(appsv1.AddToScheme(scheme), corev1.AddToScheme(scheme)); err != nil {
		t.Fatal(err)
	}
	mapper := meta.NewDefaultRESTMapper(nil)
	informers := map[schema.GroupVersionKind]toolscache.SharedIndexInformer{}
	for _, kind := range []schema.GroupVersionKind{setKind, podKind, mapKind} {
		mapper.Add(kind, meta.RESTScopeNamespace)
		informers[kind] = controllertest.NewFakeInformer(controllertest.Synced)
	}
	return &fakeManager{
		t: t, scheme: scheme, mapper: mapper, log: logr.Discard(), http: &http.Client{},
		cache: &informertest.FakeInformers{Scheme: scheme, InformersByGVK: informers},
	}
}

func (w *fakeManager) GetScheme() *runtime.Scheme              { return w.scheme }
func (w *fakeManager) GetRESTMapper() meta.RESTMapper          { return w.mapper }
func (w *fakeManager) GetCache() cache.Cache                   { return w.cache }
func (w *fakeManager) GetLogger() logr.Logger                  { return w.log }
func (w *fakeManager) GetHTTPClient() *http.Client             { return w.http }
func (w *fakeManager) GetControllerOptions() config.Controller { return w.config }
func (w *fakeManager) Add(r manager.Runnable) error            { w.added = append(w.added, r); return nil }

func (w *fakeManager) informer(kind schema.GroupVersionKind) *controllertest.FakeInformer {
	f, ok := w.cache.InformersByGVK[kind].(*controllertest.FakeInformer)
	if !ok {
		w.t.Fatalf("there is no informer of %s", kind)
	}
	return f
}

// start runs the added runnables until stop is called.
func (w *fakeManager) start() (stop func()) {
	ctx, cancel := context.WithCancel(w.t.Context())
	var wg sync.WaitGroup
	for _, r := range w.added {
		wg.Go(func() {
			if err := r.Start(ctx); err != nil {
				w.t.Errorf("Start returned %v", err)
			}
		})
	}
	synctest.Wait()
	return func() {
		cancel()
		wg.Wait()
	}
}

// reconciler records the names it is called with.
func (w *fakeManager) reconciler() reconcile.Func {
	return func(_ context.Context, req reconcile.Request) (reconcile.Result, error) {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.seen = append(w.seen, req.Name)
		return reconcile.Result{}, nil
	}
}

// wantReconciled checks which names were reconciled since the last call, in any
// order.
func (w *fakeManager) wantReconciled(what string, names ...string) {
	w.t.Helper()
	synctest.Wait()
	w.mu.Lock()
	defer w.mu.Unlock()
	slices.Sort(w.seen)
	slices.Sort(names)
	if !slices.Equal(w.seen, names) {
		w.t.Errorf("%s: reconciled %q, want %q", what, w.seen, names)
	}
	w.seen = nil
}

func set(name string, labels ...string) *appsv1.ReplicaSet {
	return &appsv1.ReplicaSet{ObjectMeta: metav1.ObjectMeta{Namespace: "a", Name: name, ResourceVersion: "1", Labels: colors(labels)}}
}

func configMap(name string, owners ...metav1.OwnerReference) *corev1.ConfigMap {
	return &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: "a", Name: name, ResourceVersion: "1", OwnerReferences: owners}}
}

func ownedBy(name string, controller bool) metav1.OwnerReference {
	return metav1.OwnerReference{APIVersion: "apps/v1", Kind: "ReplicaSet", Name: name, UID: types.UID(name), Controller: &controller}
}

func colors(names []string) map[string]string {
	labels := map[string]string{}
	for _, n := range names {
		labels["color"] = n
	}
	return labels
}

func red() predicate.Predicate {
	return predicate.NewPredicateFuncs(func(obj client.Object) bool { return obj.GetLabels()["color"] == "red" })
}

// TestPredicateScope checks which events the predicates of For, Owns and
// WithEventFilter apply to, and how often they are called.
func TestPredicateScope(t *testing.T) {
	asked := 0
	counting := predicate.NewPredicateFuncs(func(client.Object) bool { asked++; return true })
	for name, c := range map[string]struct {
		build func(*Builder) *Builder
		want  []string
		asked int
	}{
		"1: a predicate of For": {
			build: func(b *Builder) *Builder {
				return b.For(&appsv1.ReplicaSet{}, WithPredicates(red())).Owns(&corev1.ConfigMap{})
			},
			want: []string{"r", "r", "u"},
		},
		"2: an event filter": {
			build: func(b *Builder) *Builder {
				return b.For(&appsv1.ReplicaSet{}).Owns(&corev1.ConfigMap{}).WithEventFilter(red())
			},
			want: []string{"r"},
		},
		"3: a predicate of Owns": {
			build: func(b *Builder) *Builder {
				return b.For(&appsv1.ReplicaSet{}).Owns(&corev1.ConfigMap{}, WithPredicates(counting))
			},
			want: []string{"r", "r", "u", "u"}, asked: 3,
		},
		"filters first": {
			build: func(b *Builder) *Builder {
				return b.For(&appsv1.ReplicaSet{}, WithPredicates(counting)).WithEventFilter(red())
			},
			want: []string{"r"}, asked: 1,
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newFakeManager(t)
				asked = 0
				if err := c.build(ControllerManagedBy(w)).Complete(w.reconciler()); err != nil {
					t.Fatal(err)
				}
				defer w.start()()
				for _, touch := range []func(){
					func() { w.informer(setKind).Add(set("r", "red")) },
					func() { w.informer(setKind).Add(set("u", "blue")) },
					func() { w.informer(mapKind).Add(configMap("of-r", ownedBy("r", true))) },
					func() { w.informer(mapKind).Add(configMap("of-u", ownedBy("u", true))) },
					func() { w.informer(mapKind).Add(configMap("of-nobody")) },
				} {
					touch() // one at a time, so that the queue merges no keys
					synctest.Wait()
				}
				w.wantReconciled(name, c.want...)
				if asked != c.asked {
					t.Errorf("the predicate was asked about %d objects, want %d", asked, c.asked)
				}
			})
		})
	}
}

// TestOwnsOwners checks which owners Owns adds to the queue.
func TestOwnsOwners(t *testing.T) {
	for name, c := range map[string]struct {
		opts []OwnsOption
		want []string
	}{
		"controller only":  {want: []string{"c"}},
		"MatchEveryOwner":  {opts: []OwnsOption{MatchEveryOwner}, want: []string{"c", "o"}},
		"OnlyMetadata too": {opts: []OwnsOption{MatchEveryOwner, OnlyMetadata}, want: []string{"c", "o"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newFakeManager(t)
				if err := ControllerManagedBy(w).For(&appsv1.ReplicaSet{}).Owns(&corev1.ConfigMap{}, c.opts...).Complete(w.reconciler()); err != nil {
					t.Fatal(err)
				}
				defer w.start()()
				owned := configMap("m", ownedBy("c", true), ownedBy("o", false))
				if name == "OnlyMetadata too" {
					w.informer(mapKind).Add(&metav1.PartialObjectMetadata{ObjectMeta: owned.ObjectMeta})
				} else {
					w.informer(mapKind).Add(owned)
				}
				w.wantReconciled(name, c.want...)
			})
		})
	}
}

// TestWatches checks every other way to watch.
func TestWatches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFakeManager(t)
		toName := handler.EnqueueRequestsFromMapFunc(func(_ context.Context, obj client.Object) []reconcile.Request {
			return []reconcile.Request{{NamespacedName: types.NamespacedName{Name: fmt.Sprintf("%s of %T", obj.GetName(), obj)}}}
		})
		events := make(chan event.GenericEvent, 1)
		if err := ControllerManagedBy(w).Named("watches").
			Watches(&corev1.Pod{}, toName, WithPredicates(predicate.ResourceVersionChangedPredicate{})).
			WatchesMetadata(&corev1.ConfigMap{}, toName).
			WatchesRawSource(source.Channel(events, &handler.EnqueueRequestForObject{})).
			WithEventFilter(predicate.NewPredicateFuncs(func(obj client.Object) bool { return obj.GetName() != "raw" })).
			Complete(w.reconciler()); err != nil {
			t.Fatal(err)
		}
		defer w.start()()
		pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: "p", ResourceVersion: "1"}}
		w.informer(podKind).Add(pod)
		w.wantReconciled("pod", "p of *v1.Pod")
		w.informer(podKind).Update(pod, pod)
		w.wantReconciled("resync")
		w.informer(mapKind).Add(&metav1.PartialObjectMetadata{ObjectMeta: metav1.ObjectMeta{Name: "m"}})
		w.wantReconciled("metadata", "m of *v1.PartialObjectMetadata")
		w.informer(podKind).Add(&corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: "raw"}})
		w.wantReconciled("filtered")
		events <- event.GenericEvent{Object: &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: "raw"}}}
		w.wantReconciled("raw sources are not filtered", "raw")
	})
}

// TestTypedKeys checks a controller with keys of another type. For and Owns
// return an error, because they need requests.
func TestTypedKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFakeManager(t)
		toLength := handler.TypedEnqueueRequestsFromMapFunc(func(_ context.Context, obj client.Object) []int { return []int{len(obj.GetName())} })
		r := reconcile.TypedFunc[int](func(_ context.Context, n int) (reconcile.Result, error) {
			w.mu.Lock()
			defer w.mu.Unlock()
			w.seen = append(w.seen, fmt.Sprint(n))
			return reconcile.Result{}, nil
		})
		if err := TypedControllerManagedBy[int](w).Named("lengths").Watches(&corev1.ConfigMap{}, toLength).Complete(r); err != nil {
			t.Fatal(err)
		}
		stop := w.start()
		w.informer(mapKind).Add(configMap("four"))
		w.wantReconciled("typed", "4")
		stop()
		err := TypedControllerManagedBy[int](w).Named("wrong").For(&appsv1.ReplicaSet{}).Owns(&corev1.ConfigMap{}).Complete(r)
		if err == nil || !strings.Contains(err.Error(), "For() can only be used with reconcile.Request, got int") || !strings.Contains(err.Error(), "Owns needs keys") {
			t.Errorf("For and Owns with keys of another type: %v", err)
		}
	})
}

// unknown is an object that is not in the scheme.
type unknown struct{ corev1.Pod }

func (u *unknown) DeepCopyObject() runtime.Object { c := *u; return &c }

// TestInvalidBuilder checks that invalid input is reported when the controller
// is built.
func TestInvalidBuilder(t *testing.T) {
	h := &handler.EnqueueRequestForObject{}
	nop := reconcile.Func(func(context.Context, reconcile.Request) (reconcile.Result, error) { return reconcile.Result{}, nil })
	for name, c := range map[string]struct {
		build func(*Builder) error
		says  []string
	}{
		"two For":          {func(b *Builder) error { return b.For(&appsv1.ReplicaSet{}).For(&corev1.Pod{}).Complete(nop) }, []string{"only be called once"}},
		"no watch":         {func(b *Builder) error { return b.Named("c").Complete(nop) }, []string{`"c"`, "no watches"}},
		"Owns without For": {func(b *Builder) error { return b.Named("c").Owns(&corev1.Pod{}).Complete(nop) }, []string{"together with For()"}},
		"unknown owner":    {func(b *Builder) error { return b.For(&unknown{}).Owns(&corev1.Pod{}).Complete(nop) }, []string{"unknown"}},
		"unknown metadata": {func(b *Builder) error { return b.Named("c").WatchesMetadata(&unknown{}, h).Complete(nop) }, []string{"unknown"}},
		"owner of a handler": {func(b *Builder) error {
			return b.Named("c").Watches(&corev1.Pod{}, handler.EnqueueRequestForOwner(runtime.NewScheme(), nil, &unknown{})).Complete(nop)
		}, []string{"unknown"}},
		"nil reconciler": {func(b *Builder) error { return b.For(&appsv1.ReplicaSet{}).Complete(nil) }, []string{"non-nil Reconciler"}},
		"two reconcilers": {func(b *Builder) error {
			return b.For(&appsv1.ReplicaSet{}).WithOptions(controller.Options{Reconciler: nop}).Complete(nop)
		}, []string{"WithOptions", "Reconciler"}},
		"nil For":            {func(b *Builder) error { return b.For((*corev1.Pod)(nil)).Complete(nop) }, []string{"nil"}},
		"no name":            {func(b *Builder) error { return b.Watches(&corev1.Pod{}, h).Complete(nop) }, []string{"no name"}},
		"everything at once": {func(b *Builder) error { return b.For(&unknown{}).For(nil).Complete(nil) }, []string{"once", "unknown", "non-nil Reconciler"}},
		"the same name twice": {func(b *Builder) error {
			b.mgr.(*fakeManager).config = config.Controller{}
			return errors.Join(b.Named("c").For(&appsv1.ReplicaSet{}).Complete(nop), ControllerManagedBy(b.mgr).Named("c").For(&corev1.Pod{}).Complete(nop))
		}, []string{"already"}},
	} {
		w := newFakeManager(t)
		err := c.build(ControllerManagedBy(w))
		if err == nil {
			t.Errorf("%s: it is built", name)
			continue
		}
		for _, text := range c.says {
			if !strings.Contains(err.Error(), text) {
				t.Errorf("%s: the error %q does not say %q", name, err, text)
			}
		}
	}
	if err := ControllerManagedBy(newFakeManager(t)).For(&unknown{}).Complete(nop); !runtime.IsNotRegisteredError(err) {
		t.Errorf("unknown kind: %v", err)
	}
	if err := ControllerManagedBy(nil).For(&appsv1.ReplicaSet{}).Complete(nop); err == nil || !strings.Contains(err.Error(), "non-nil Manager") {
		t.Errorf("no manager: %v", err)
	}
}

// TestInvalidSources checks that Start returns what Complete only logs.
func TestInvalidSources(t *testing.T) {
	h := &handler.EnqueueRequestForObject{}
	for says, define := range map[string]func(*Builder){
		"non-nil object":  func(b *Builder) { b.Owns(nil) },
		"non-nil handler": func(b *Builder) { b.Watches(&corev1.Pod{}, nil) },
		"non-nil cache":   func(b *Builder) { b.WatchesRawSource(source.Kind(nil, client.Object(&corev1.Pod{}), h)) },
		"channel is nil":  func(b *Builder) { b.WatchesRawSource(source.Channel[client.Object](nil, h)) },
		"source is nil": func(b *Builder) {
			b.WatchesRawSource(nil).WatchesRawSource(source.Func(nil)).WatchesRawSource((*source.Informer)(nil))
		},
		"builder.unknown": func(b *Builder) { b.Owns(&unknown{}) },
	} {
		synctest.Test(t, func(t *testing.T) {
			w := newFakeManager(t)
			w.log = funcr.New(func(_, args string) {
				w.mu.Lock()
				defer w.mu.Unlock()
				w.seen = append(w.seen, args)
			}, funcr.Options{})
			b := ControllerManagedBy(w).For(&appsv1.ReplicaSet{})
			define(b)
			c, err := b.Build(w.reconciler())
			if err != nil {
				t.Fatalf("%s: %v", says, err)
			}
			if err := c.Start(t.Context()); err == nil || !strings.Contains(err.Error(), says) {
				t.Errorf("Start returned %v, want %q", err, says)
			}
			if !strings.Contains(fmt.Sprint(w.seen), says) {
				t.Errorf("the log lacks %q: %q", says, w.seen)
			}
		})
	}
}

// TestNilFilter checks that a nil predicate loses no event.
func TestNilFilter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFakeManager(t)
		if err := ControllerManagedBy(w).For(&appsv1.ReplicaSet{}).WithEventFilter(nil).Complete(w.reconciler()); err != nil {
			t.Fatal(err)
		}
		defer w.start()()
		w.informer(setKind).Add(set("web"))
		w.wantReconciled("created", "web")
	})
}

// TestNamesAndLogs checks the default name and the keys of log lines.
func TestNamesAndLogs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFakeManager(t)
		var lines []string
		w.log = funcr.New(func(_, args string) { lines = append(lines, args) }, funcr.Options{})
		c, err := ControllerManagedBy(w).For(&appsv1.ReplicaSet{}).Build(reconcile.Func(func(context.Context, reconcile.Request) (reconcile.Result, error) {
			return reconcile.Result{}, reconcile.TerminalError(errors.New("boom"))
		}))
		if err != nil {
			t.Fatal(err)
		}
		if c.GetLogger().GetSink() == nil {
			t.Error("it has no logger")
		}
		defer w.start()()
		lines = nil
		w.informer(setKind).Add(set("web"))
		synctest.Wait()
		if len(lines) != 1 {
			t.Fatalf("the lines are %q", lines)
		}
		for _, want := range []string{
			`"controller"="replicaset"`, `"controllerGroup"="apps"`, `"controllerKind"="ReplicaSet"`,
			`"ReplicaSet"={"name"="web" "namespace"="a"}`, `"namespace"="a"`, `"name"="web"`, `"reconcileID"="`, `"error"="terminal error: boom"`,
		} {
			if !strings.Contains(lines[0], want) {
				t.Errorf("the line %q lacks %s", lines[0], want)
			}
		}
	})
}

// TestLogConstructor checks that the user's constructor replaces the default.
func TestLogConstructor(t *testing.T) {
	w := newFakeManager(t)
	asked := 0
	c, err := ControllerManagedBy(w).For(&appsv1.ReplicaSet{}).WithLogConstructor(func(*reconcile.Request) logr.Logger { asked++; return logr.Discard() }).Build(w.reconciler())
	if err != nil {
		t.Fatal(err)
	}
	if asked != 0 || c.GetLogger().Enabled() || asked != 1 {
		t.Errorf("it was asked %d times", asked)
	}
}

// TestConcurrency checks where the number of workers comes from: the options,
// the manager's setting for the kind, or the manager's default.
func TestConcurrency(t *testing.T) {
	for name, c := range map[string]struct {
		options controller.Options
		config  config.Controller
		want    int
	}{
		"options":  {controller.Options{MaxConcurrentReconciles: 2}, config.Controller{GroupKindConcurrency: map[string]int{"ReplicaSet.apps": 3}}, 2},
		"kind":     {controller.Options{}, config.Controller{GroupKindConcurrency: map[string]int{"ReplicaSet.apps": 3}, MaxConcurrentReconciles: 4}, 3},
		"manager":  {controller.Options{}, config.Controller{GroupKindConcurrency: map[string]int{"Pod": 3}, MaxConcurrentReconciles: 4}, 4},
		"built-in": {controller.Options{}, config.Controller{}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newFakeManager(t)
				w.config = c.config
				running, most := 0, 0
				if err := ControllerManagedBy(w).For(&appsv1.ReplicaSet{}).WithOptions(c.options).Complete(reconcile.Func(func(context.Context, reconcile.Request) (reconcile.Result, error) {
					w.mu.Lock()
					running++
					most = max(most, running)
					w.mu.Unlock()
					time.Sleep(time.Second)
					w.mu.Lock()
					running--
					w.mu.Unlock()
					return reconcile.Result{}, nil
				})); err != nil {
					t.Fatal(err)
				}
				stop := w.start()
				for i := range 10 {
					w.informer(setKind).Add(set(fmt.Sprint(i)))
				}
				time.Sleep(time.Minute)
				stop()
				if most != c.want {
					t.Errorf("%d reconciles ran at once, want %d", most, c.want)
				}
			})
		})
	}
}

// TestSingleReconcilePerEvent checks that one event causes one reconcile with
// one cause.
func TestSingleReconcilePerEvent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFakeManager(t)
		var taken []int
		if err := ControllerManagedBy(w).For(&appsv1.ReplicaSet{}, WithPredicates(predicate.GenerationChangedPredicate{})).Complete(reconcile.Func(func(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
			causes, _ := controller.CausesFromContext(ctx)
			for _, c := range causes {
				if c.Event != priorityqueue.Created || c.Object.Name != req.Name {
					t.Errorf("the cause is %v", c)
				}
				taken = append(taken, c.Count)
			}
			return reconcile.Result{}, nil
		})); err != nil {
			t.Fatal(err)
		}
		defer w.start()()
		w.informer(setKind).Add(set("web"))
		synctest.Wait()
		if !slices.Equal(taken, []int{1}) {
			t.Errorf("the reconciles had %v causes, want one with one", taken)
		}
	})
}

func TestTextOfErrors(t *testing.T) {
	w := newFakeManager(t)
	pods := func(m manager.Manager) *Builder { return ControllerManagedBy(m).For(&corev1.Pod{}) }
	const both = "must provide a non-nil Reconciler\nmust provide a non-nil Manager"
	corrected := pods(w)
	for want, err := range map[string]error{
		"must provide a non-nil Manager":    pods(nil).Complete(w.reconciler()),
		"must provide a non-nil Reconciler": corrected.Complete(nil),
		"controller: " + both:               ControllerManagedBy(nil).Complete(nil),
		"controller for *v1.Pod: " + both:   pods(nil).Complete(nil),
		`controller "c": ` + both:           pods(nil).Named("c").Complete(nil),
	} {
		if fmt.Sprint(err) != want {
			t.Errorf("got %v, want %s", err, want)
		}
	}
	err := corrected.Complete(w.reconciler())
	if err != nil || len(w.added) != 1 {
		t.Errorf("the corrected call returned %v, and the manager has %d controllers", err, len(w.added))
	}
	err = ControllerManagedBy(w).For(&unknown{}).Owns(&corev1.Pod{}).Complete(w.reconciler())
	if !runtime.IsNotRegisteredError(err) {
		t.Errorf("an unknown owner: %v", err)
	}
	err = ControllerManagedBy(w).For(&unknown{}).WithTrackedEventFilter(&corev1.Pod{}, red()).Complete(w.reconciler())
	if !strings.Contains(fmt.Sprint(err), "TrackReads") {
		t.Errorf("an unknown kind hides the second error: %v", err)
	}
}

// runningManager starts each runnable when it is added.
type runningManager struct{ *fakeManager }

func (w runningManager) Add(r manager.Runnable) error {
	w.added = []manager.Runnable{r}
	w.t.Cleanup(w.start())
	return nil
}

func TestCompleteReturnsTheErrorOfASourceThatItStarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := runningManager{newFakeManager(t)}
		err := ControllerManagedBy(w).Named("late").WatchesRawSource(nil).Complete(w.reconciler())
		if !strings.Contains(fmt.Sprint(err), "source is nil") {
			t.Errorf("got %v", err)
		}
	})
}

func TestKindsAreRequiredByDefault(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFakeManager(t)
		w.cache.Error = &meta.NoKindMatchError{}
		c, err := ControllerManagedBy(w).For(set("")).Owns(&corev1.Pod{}).Watches(configMap(""), toItself).Build(w.reconciler())
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		err = c.Start(ctx)
		if strings.Count(fmt.Sprint(err), "failed to wait") != 3 {
			t.Errorf("got %v, want an error for each kind", err)
		}
	})
}

func TestWhichLoggerAndValuesAControllerGets(t *testing.T) {
	var got string
	logger := funcr.New(func(name, line string) { got = name + strings.TrimPrefix(line, `"level"=0 "msg"=""`) }, funcr.Options{})
	own := controller.Options{Logger: logger.WithName("options"), LogValues: func(*reconcile.Request) []any { return []any{"own", 1} }}
	for want, c := range map[string]struct {
		kind    client.Object
		options controller.Options
		config  logr.Logger
	}{
		`manager "controller"="c"`:         {},
		`config "controller"="c"`:          {config: logger.WithName("config")},
		`options "controller"="c" "own"=1`: {kind: &corev1.Pod{}, options: own},
	} {
		w := newFakeManager(t)
		w.log, w.config.Logger = logger.WithName("manager"), c.config
		built, err := ControllerManagedBy(w).Named("c").For(c.kind).Watches(set(""), toItself).WithOptions(c.options).Build(w.reconciler())
		if err != nil {
			t.Fatal(err)
		}
		built.GetLogger().Info("")
		if got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
