// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package source

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr/funcr"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	toolscache "k8s.io/client-go/tools/cache"
	"k8s.io/client-go/util/workqueue"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/cache/informertest"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/controller/controllertest"
	"github.com/wherry-dev/wherry/controller/event"
	"github.com/wherry-dev/wherry/controller/handler"
	"github.com/wherry-dev/wherry/controller/predicate"
	"github.com/wherry-dev/wherry/controller/priorityqueue"
	"github.com/wherry-dev/wherry/controller/reconcile"
)

type queue = workqueue.TypedRateLimitingInterface[reconcile.Request]

func newQueue(t *testing.T) priorityqueue.Causal[reconcile.Request] {
	t.Helper()
	q, ok := priorityqueue.New[reconcile.Request]("").(priorityqueue.Causal[reconcile.Request])
	if !ok {
		t.Fatal("the queue keeps no causes")
	}
	t.Cleanup(q.ShutDown)
	return q
}

func pod(name, version string) *corev1.Pod {
	return &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "a", Name: name, ResourceVersion: version}}
}

// drain empties the queue and returns name@priority and the causes of each key.
func drain(q priorityqueue.Causal[reconcile.Request]) []string {
	var all []string
	for range q.Len() {
		taken, _ := q.Take()
		q.Done(taken.Key)
		line := fmt.Sprintf("%s@%d", taken.Key.Name, taken.Priority)
		causes, _ := taken.Causes()
		for _, c := range causes {
			line += fmt.Sprintf(" %s:%s", c.Event, c.Object.Name)
		}
		all = append(all, line)
	}
	return all
}

func wantQueued(t *testing.T, q priorityqueue.Causal[reconcile.Request], lines ...string) {
	t.Helper()
	synctest.Wait()
	if got := drain(q); !slices.Equal(got, lines) {
		t.Errorf("queued %q, want %q", got, lines)
	}
}

// newFakeCache returns a cache and an informer with which the test sends
// events.
func newFakeCache(t *testing.T) (*informertest.FakeInformers, *controllertest.FakeInformer) {
	t.Helper()
	scheme := runtime.NewScheme()
	if err := corev1.AddToScheme(scheme); err != nil {
		t.Fatal(err)
	}
	c := &informertest.FakeInformers{Scheme: scheme, InformersByGVK: map[schema.GroupVersionKind]toolscache.SharedIndexInformer{
		corev1.SchemeGroupVersion.WithKind("Pod"): controllertest.NewFakeInformer(), // not synced
	}}
	informer, err := c.FakeInformerFor(t.Context(), &corev1.Pod{})
	if err != nil {
		t.Fatal(err)
	}
	return c, informer
}

// start starts a source. stop stops it and waits until it has ended.
func start(t *testing.T, ctx context.Context, src any, q queue) (run Run, stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(ctx)
	runner, ok := src.(TypedRunner[reconcile.Request])
	if !ok {
		t.Fatalf("%T is no runner", src)
	}
	run, err := runner.StartRun(ctx, q)
	if err != nil {
		t.Fatal(err)
	}
	return run, func() {
		cancel()
		<-run.Done()
	}
}

// TestKindThatNeverSyncs checks that a fake cache which is not synced causes an
// error at once, not after the timeout.
func TestKindThatNeverSyncs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		synced := false
		c, _ := newFakeCache(t)
		never := &informertest.FakeInformers{Scheme: c.Scheme, Synced: &synced}
		src := Kind(never, client.Object(&corev1.Pod{}), &handler.EnqueueRequestForObject{})
		_, stop := start(t, t.Context(), src, newQueue(t))
		defer stop()
		begun := time.Now()
		if err := src.WaitForSync(t.Context()); err == nil || !strings.Contains(err.Error(), "stopped") || time.Since(begun) > 0 {
			t.Errorf("after %s: %v", time.Since(begun), err)
		}
	})
}

func TestKind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, informer := newFakeCache(t)
		q := newQueue(t)
		informer.Add(pod("there", "1"))
		notSkipped := predicate.NewPredicateFuncs(func(obj client.Object) bool { return obj.GetName() != "skipped" })
		src := Kind(c, client.Object(&corev1.Pod{}), &handler.EnqueueRequestForObject{}, notSkipped, predicate.ResourceVersionChangedPredicate{})
		_, stop := start(t, t.Context(), src, q)
		synctest.Wait()

		waiting, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := src.WaitForSync(waiting); err == nil {
			t.Error("it is synced before its informer is")
		}
		informer.Synced()
		if err := src.WaitForSync(t.Context()); err != nil {
			t.Error(err)
		}
		wantQueued(t, q, "there@-100 initial:there")
		informer.Add(pod("p", "1"))
		informer.Add(pod("skipped", "1"))
		wantQueued(t, q, "p@0 created:p")
		informer.Update(pod("p", "1"), pod("p", "2"))
		informer.Update(pod("skipped", "1"), pod("skipped", "2"))
		wantQueued(t, q, "p@0 updated:p")
		informer.Update(pod("p", "2"), pod("p", "2")) // the second predicate drops resyncs
		wantQueued(t, q)
		informer.Delete(pod("p", "2"))
		informer.Delete(pod("skipped", "2"))
		wantQueued(t, q, "p@0 deleted:p")

		stop()
		if n := informer.Handlers(); n != 0 {
			t.Errorf("%d handlers are left after the stop", n)
		}
		informer.Add(pod("late", "1"))
		wantQueued(t, q)
	})
}

// TestKindStartedTwice checks that one source can serve two controllers, and
// one controller twice (controller-runtime#942).
func TestKindStartedTwice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, informer := newFakeCache(t)
		informer.Synced()
		src := Kind(c, &corev1.Pod{}, &handler.TypedEnqueueRequestForObject[*corev1.Pod]{})
		one, two := newQueue(t), newQueue(t)
		_, stopOne := start(t, t.Context(), src, one)
		_, stopTwo := start(t, t.Context(), src, two)
		defer stopTwo()
		synctest.Wait()
		informer.Add(pod("p", "1"))
		wantQueued(t, one, "p@0 created:p")
		wantQueued(t, two, "p@0 created:p")
		stopOne()
		informer.Add(pod("q", "1"))
		wantQueued(t, one)
		wantQueued(t, two, "q@0 created:q")
		again, stopAgain := start(t, t.Context(), src, one)
		defer stopAgain()
		if err := again.WaitForSync(t.Context()); err != nil {
			t.Error(err)
		}
		synctest.Wait()
		if got := drain(one); len(got) != 2 || !strings.Contains(strings.Join(got, " "), "initial:q") {
			t.Errorf("after the second start %q is queued, want both pods", got)
		}
	})
}

// missingKindCache is a cache that does not know the kind while missing is set.
type missingKindCache struct {
	cache.Cache
	missing atomic.Bool
	calls   atomic.Int32
}

var errMissing = errors.New("no matches for kind")

func (f *missingKindCache) GetInformer(ctx context.Context, obj client.Object, opts ...cache.InformerGetOption) (cache.Informer, error) {
	f.calls.Add(1)
	if f.missing.Load() {
		return nil, errMissing
	}
	return f.Cache.GetInformer(ctx, obj, opts...)
}

// TestKindMissing checks that a kind which is installed after the start is
// watched soon, and that WaitForSync and the log say why it is missing until
// then (controller-runtime#2589, controller-runtime#1428).
func TestKindMissing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fake, informer := newFakeCache(t)
		informer.Synced()
		c := &missingKindCache{Cache: fake}
		c.missing.Store(true)
		q := newQueue(t)
		src := Kind(c, &corev1.Pod{}, &handler.TypedEnqueueRequestForObject[*corev1.Pod]{})
		lines := make(chan string, 100)
		logging := log.IntoContext(t.Context(), funcr.New(func(_, args string) { lines <- args }, funcr.Options{}))
		run, stop := start(t, logging, src, q)
		defer stop()

		began := time.Now()
		if line := <-lines; !strings.Contains(line, errMissing.Error()) || time.Since(began) > 2*time.Second {
			t.Errorf("after %s the log says %q, want the reason within two seconds", time.Since(began), line)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		defer cancel()
		err := run.WaitForSync(ctx)
		if took := time.Since(began); took != 2*time.Minute {
			t.Errorf("the wait took %s", took)
		}
		if !errors.Is(err, errMissing) || !strings.Contains(err.Error(), "*v1.Pod") {
			t.Errorf("the error is %v, want the kind and the reason", err)
		}
		if n := c.calls.Load(); n > 40 || len(lines) > 8 {
			t.Errorf("it asked %d times in 2 minutes and logged %d lines", n, len(lines))
		}
		began = time.Now()
		c.missing.Store(false)
		if err := run.WaitForSync(t.Context()); err != nil {
			t.Error(err)
		}
		if took := time.Since(began); took > 10*time.Second {
			t.Errorf("it took %s to notice that the kind is there", took)
		}
		informer.Add(pod("p", "1"))
		wantQueued(t, q, "p@0 created:p")
	})
}

// forbiddenInformer is an informer that is not allowed to list its objects.
type forbiddenInformer struct{ *controllertest.FakeInformer }

func (forbiddenInformer) LastError() error { return errors.New("pods is forbidden") }

// TestKindForbidden checks that the server's refusal is in the error.
func TestKindForbidden(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fake, informer := newFakeCache(t)
		for gvk := range fake.InformersByGVK {
			fake.InformersByGVK[gvk] = forbiddenInformer{informer}
		}
		_, stop := start(t, t.Context(), Kind(fake, &corev1.Pod{}, &handler.TypedEnqueueRequestForObject[*corev1.Pod]{}), newQueue(t))
		stop()
		run, stop := start(t, t.Context(), Kind(fake, &corev1.Pod{}, &handler.TypedEnqueueRequestForObject[*corev1.Pod]{}), newQueue(t))
		defer stop()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := run.WaitForSync(ctx); err == nil || !strings.Contains(err.Error(), "forbidden") {
			t.Errorf("the error is %v, want the server's reason", err)
		}
	})
}

// TestKindCancelled checks that a stop while waiting is not reported as a
// timeout (controller-runtime#1786).
func TestKindCancelled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fake, _ := newFakeCache(t)
		src := Kind(fake, &corev1.Pod{}, &handler.TypedEnqueueRequestForObject[*corev1.Pod]{})
		if err := src.WaitForSync(t.Context()); err == nil {
			t.Error("a source that was not started is synced")
		}
		run, stop := start(t, t.Context(), src, newQueue(t))
		ended := make(chan error)
		go func() { ended <- run.WaitForSync(context.Background()) }()
		synctest.Wait()
		stop()
		if err := <-ended; !errors.Is(err, context.Canceled) {
			t.Errorf("the wait ended with %v, want that it was cancelled", err)
		}
	})
}

// TestValidate checks that invalid sources do not start and that Validate
// returns an error.
func TestValidate(t *testing.T) {
	fake, _ := newFakeCache(t)
	h := &handler.TypedEnqueueRequestForObject[*corev1.Pod]{}
	events := make(chan event.GenericEvent)
	object := &handler.EnqueueRequestForObject{}
	for name, src := range map[string]Source{
		"kind, no cache":      Kind(nil, &corev1.Pod{}, h),
		"kind, no object":     Kind(fake, nil, h),
		"kind, no handler":    Kind[*corev1.Pod](fake, &corev1.Pod{}, nil),
		"kind, unknown owner": Kind(fake, client.Object(&corev1.Pod{}), handler.EnqueueRequestForOwner(runtime.NewScheme(), nil, &metav1.PartialObjectMetadata{})),
		"informer, none":      &Informer{Handler: object},
		"informer, nothing":   &Informer{},
		"channel, none":       Channel[client.Object](nil, object),
		"channel, no handler": Channel[client.Object](events, nil),
		"channel, size":       Channel(events, object, WithBufferSize[client.Object, reconcile.Request](-1)),
		"informer, handler":   &Informer{Informer: controllertest.NewFakeInformer()},
		"informer, no owner":  &Informer{Informer: controllertest.NewFakeInformer(), Handler: handler.EnqueueRequestForOwner(nil, nil, nil)},
		"channel, no owner":   Channel(events, handler.EnqueueRequestForOwner(nil, nil, nil)),
		"until, no source":    Until[reconcile.Request](t.Context(), nil),
		"until, invalid":      Until(t.Context(), Source(&Informer{})),
		"optional, no cache":  OptionalKind(nil, &corev1.Pod{}, h),
	} {
		if err := src.Start(t.Context(), newQueue(t)); err == nil {
			t.Errorf("%s: it starts", name)
		}
		if v, ok := src.(interface{ Validate() error }); !ok || v.Validate() == nil {
			t.Errorf("%s: it is valid", name)
		}
		if fmt.Sprint(src) == "" {
			t.Errorf("%s: it has no name", name)
		}
	}
}

// TestPanics checks that panics in user code are recovered and logged once for
// each kind.
func TestPanics(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var lines []string
		ctx := log.IntoContext(t.Context(), funcr.New(func(_, args string) { lines = append(lines, args) }, funcr.Options{}))
		fake, informer := newFakeCache(t)
		informer.Synced()
		q := newQueue(t)
		angry := predicate.NewPredicateFuncs(func(obj client.Object) bool {
			if obj.GetName() == "bad" {
				panic("predicate")
			}
			return true
		})
		mapped := handler.EnqueueRequestsFromMapFunc(func(_ context.Context, obj client.Object) []reconcile.Request {
			if obj.GetName() == "worse" {
				panic("map function")
			}
			return []reconcile.Request{{NamespacedName: client.ObjectKeyFromObject(obj)}}
		})
		_, stop := start(t, ctx, Kind(fake, client.Object(&corev1.Pod{}), mapped, angry), q)
		synctest.Wait()
		informer.Add(pod("bad", "1"))
		informer.Update(pod("bad", "1"), pod("bad", "2"))
		informer.Delete(pod("bad", "2"))
		wantQueued(t, q, "bad@0 created:bad updated:bad deleted:bad")
		informer.Add(pod("worse", "1"))
		informer.Delete(pod("worse", "1"))
		wantQueued(t, q)
		informer.Add(pod("good", "1"))
		wantQueued(t, q, "good@0 created:good")
		stop()
		if len(lines) != 2 || !strings.Contains(lines[0], `"bad"`) || !strings.Contains(lines[1], `"worse"`) {
			t.Errorf("the lines are %q, want one for each kind of fault, with the key", lines)
		}
	})
}

func TestInformer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		informer := controllertest.NewFakeInformer()
		q := newQueue(t)
		src := &Informer{Informer: informer, Handler: &handler.EnqueueRequestForObject{}, Predicates: []predicate.Predicate{predicate.ResourceVersionChangedPredicate{}}}
		run, stop := start(t, t.Context(), src, q)
		if err := run.WaitForSync(t.Context()); err != nil {
			t.Error(err)
		}
		informer.Add(pod("p", "1"))
		informer.Update(pod("p", "1"), pod("p", "1"))
		wantQueued(t, q, "p@0 created:p")
		stop()
		if n := informer.Handlers(); n != 0 {
			t.Errorf("%d handlers are left", n)
		}
	})
}

func TestFunc(t *testing.T) {
	boom := errors.New("boom")
	f := Func(func(context.Context, queue) error { return boom })
	if err := f.Start(t.Context(), nil); !errors.Is(err, boom) || !strings.HasPrefix(f.String(), "func source: ") {
		t.Errorf("%s: %v", f, err)
	}
}
