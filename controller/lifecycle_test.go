// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"
	"github.com/prometheus/client_golang/prometheus/testutil"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	toolscache "k8s.io/client-go/tools/cache"
	"k8s.io/client-go/util/workqueue"

	"github.com/wherry-dev/wherry/cache/informertest"
	"github.com/wherry-dev/wherry/controller/controllertest"
	"github.com/wherry-dev/wherry/controller/event"
	"github.com/wherry-dev/wherry/controller/handler"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/controller/source"
	"github.com/wherry-dev/wherry/manager"
)

// pods returns a source of pods and the informer with which the test sends
// events.
func pods(t *testing.T) (source.SyncingSource, *controllertest.FakeInformer) {
	t.Helper()
	scheme := runtime.NewScheme()
	if err := corev1.AddToScheme(scheme); err != nil {
		t.Fatal(err)
	}
	c := &informertest.FakeInformers{Scheme: scheme}
	for gvk := range scheme.AllKnownTypes() {
		if gvk.Kind == "Pod" {
			c.InformersByGVK = map[schema.GroupVersionKind]toolscache.SharedIndexInformer{gvk: controllertest.NewFakeInformer()}
		}
	}
	informer, err := c.FakeInformerFor(t.Context(), &corev1.Pod{})
	if err != nil {
		t.Fatal(err)
	}
	return source.Kind(c, &corev1.Pod{}, &handler.TypedEnqueueRequestForObject[*corev1.Pod]{}), informer
}

func pod(name string) *corev1.Pod {
	return &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "a", Name: name, ResourceVersion: "1"}}
}

// counting returns a reconciler that counts its calls.
func counting(n *atomic.Int32) reconcile.Func {
	return func(context.Context, reconcile.Request) (reconcile.Result, error) {
		n.Add(1)
		return reconcile.Result{}, nil
	}
}

func unmanaged(t *testing.T, name string, r reconcile.Reconciler, change ...func(*Options)) *controller[reconcile.Request] {
	t.Helper()
	o := Options{Reconciler: r, Logger: logr.Discard()}
	for _, c := range change {
		c(&o)
	}
	c, err := NewUnmanaged(name, o)
	if err != nil {
		t.Fatal(err)
	}
	return c.(*controller[reconcile.Request])
}

// begin starts a controller; end stops it and returns the result of Start.
func begin(t *testing.T, c Controller) (end func() error) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- c.Start(ctx) }()
	synctest.Wait()
	return func() error {
		cancel()
		return <-ended
	}
}

// TestRestart stops and starts a controller several times. Its handler must be
// removed each time (controller-runtime#2983).
func TestRestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var n atomic.Int32
		src, informer := pods(t)
		informer.Synced()
		c := unmanaged(t, "restart", counting(&n))
		if err := c.Watch(src); err != nil {
			t.Fatal(err)
		}
		for round := range int32(3) {
			end := begin(t, c)
			if err := c.Start(t.Context()); err == nil {
				t.Error("a running controller starts again")
			}
			n.Store(0)
			informer.Add(pod("p"))
			synctest.Wait()
			if n.Load() != 1 || informer.Handlers() != 1 {
				t.Errorf("round %d: %d reconciles and %d handlers, want one each", round, n.Load(), informer.Handlers())
			}
			if err := end(); err != nil {
				t.Errorf("round %d: Start returned %v", round, err)
			}
			if informer.Handlers() != 0 {
				t.Errorf("round %d: %d handlers are left", round, informer.Handlers())
			}
		}
	})
}

// TestSyncTimeout checks that Start fails after CacheSyncTimeout and that the
// error contains the kind (controller-runtime#1428).
func TestSyncTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var n atomic.Int32
		src, informer := pods(t)
		c := unmanaged(t, "sync", counting(&n), func(o *Options) { o.CacheSyncTimeout = time.Minute })
		if err := c.Watch(src); err != nil {
			t.Fatal(err)
		}
		began := time.Now()
		err := c.Start(t.Context())
		if took := time.Since(began); took != time.Minute || err == nil || !strings.Contains(err.Error(), "*v1.Pod") || !strings.Contains(err.Error(), "failed to wait for sync caches to sync") {
			t.Errorf("after %s: %v, want an error that names controller and kind after a minute", took, err)
		}
		if informer.Handlers() != 0 {
			t.Error("the handler is left after the failure")
		}
		informer.Synced()
		informer.Add(pod("p"))
		end := begin(t, c)
		if err := end(); err != nil || n.Load() != 1 {
			t.Errorf("after the failure it does not work: %v, %d reconciles", err, n.Load())
		}
	})
}

// TestStopWhileSyncing checks that this is not an error (controller-runtime#1786).
func TestStopWhileSyncing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var n atomic.Int32
		src, _ := pods(t)
		c := unmanaged(t, "stop", counting(&n))
		if err := c.Watch(src); err != nil {
			t.Fatal(err)
		}
		if err := begin(t, c)(); err != nil {
			t.Errorf("Start returned %v", err)
		}
	})
}

// TestSourceFails checks that Start returns the error of a source with its
// name.
func TestSourceFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		boom := errors.New("boom")
		var n atomic.Int32
		c := unmanaged(t, "fails", counting(&n))
		src := source.Func(func(context.Context, queue) error { return boom })
		if err := c.Watch(src); err != nil {
			t.Fatal(err)
		}
		if err := c.Start(t.Context()); !errors.Is(err, boom) || !strings.Contains(err.Error(), "func source") {
			t.Errorf("Start returned %v", err)
		}
	})
}

// TestSourceBlocks checks the error for a source whose Start blocks (controller-runtime#2997).
func TestSourceBlocks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var n atomic.Int32
		c := unmanaged(t, "blocks", counting(&n), func(o *Options) { o.CacheSyncTimeout = time.Minute })
		if err := c.Watch(source.Func(func(ctx context.Context, _ queue) error { <-ctx.Done(); return nil })); err != nil {
			t.Fatal(err)
		}
		if err := c.Start(t.Context()); err == nil || !strings.Contains(err.Error(), "func source") || !strings.Contains(err.Error(), "must not block") {
			t.Errorf("Start returned %v", err)
		}
	})
}

// TestStopWaits checks that Start waits for the running reconcile and starts no
// other one (controller-runtime#350, controller-runtime#1427).
func TestStopWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var began, finished atomic.Int32
		src, informer := pods(t)
		informer.Synced()
		c := unmanaged(t, "waits", reconcile.Func(func(context.Context, reconcile.Request) (reconcile.Result, error) {
			began.Add(1)
			time.Sleep(time.Minute)
			finished.Add(1)
			return reconcile.Result{Requeue: true}, nil
		}))
		if err := c.Watch(src); err != nil {
			t.Fatal(err)
		}
		end := begin(t, c)
		informer.Add(pod("p"))
		informer.Add(pod("q"))
		synctest.Wait()
		if err := end(); err != nil {
			t.Error(err)
		}
		if began.Load() != 1 || finished.Load() != 1 {
			t.Errorf("%d reconciles began and %d finished, want one each", began.Load(), finished.Load())
		}
	})
}

// TestLateWatch adds a source to a running controller.
func TestLateWatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var n atomic.Int32
		c := unmanaged(t, "late", counting(&n))
		end := begin(t, c)
		src, informer := pods(t)
		if err := c.Watch(src); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		informer.Add(pod("p"))
		synctest.Wait()
		if n.Load() != 1 {
			t.Errorf("%d reconciles, want 1", n.Load())
		}
		if err := c.Watch(nil); err == nil {
			t.Error("a nil source is accepted")
		}
		if err := c.Watch(source.Kind(nil, &corev1.Pod{}, &handler.TypedEnqueueRequestForObject[*corev1.Pod]{})); err == nil {
			t.Error("a source without a cache is accepted")
		}
		if err := end(); err != nil || informer.Handlers() != 0 {
			t.Errorf("Start returned %v, and %d handlers are left", err, informer.Handlers())
		}
		informer.Synced()
		if err := begin(t, c)(); err != nil {
			t.Errorf("a refused source fails the next start: %v", err)
		}
	})
}

// TestWatchDuringStart adds sources while Start is starting the others. Each
// must be started once.
func TestWatchDuringStart(t *testing.T) {
	var starts atomic.Int32
	c := unmanaged(t, "during", counting(new(atomic.Int32)))
	r := c.beginRun(t.Context())
	defer c.endRun(r)
	for range 2 { // before and after the sources are started
		err := c.Watch(source.Func(func(context.Context, workqueue.TypedRateLimitingInterface[reconcile.Request]) error {
			starts.Add(1)
			return nil
		}))
		if err != nil {
			t.Fatal(err)
		}
		if err := r.startSources(); err != nil {
			t.Fatal(err)
		}
	}
	if n := starts.Load(); n != 2 {
		t.Errorf("2 sources were started %d times", n)
	}
}

// TestUntil ends one watch of a running controller while the others continue.
func TestUntil(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var n atomic.Int32
		c := unmanaged(t, "until", counting(&n))
		stays, kept := pods(t)
		kept.Synced()
		if err := c.Watch(stays); err != nil {
			t.Fatal(err)
		}
		end := begin(t, c)
		for round := range int32(3) { // one after another, as for tenants that are added and removed
			goes, informer := pods(t)
			ctx, unwatch := context.WithCancel(t.Context())
			if err := c.Watch(source.Until(ctx, goes)); err != nil {
				t.Fatal(err)
			}
			informer.Synced()
			informer.Add(pod("p"))
			synctest.Wait()
			if n.Load() != 2*round+1 {
				t.Errorf("round %d: %d reconciles, want %d", round, n.Load(), 2*round+1)
			}
			unwatch()
			synctest.Wait()
			if informer.Handlers() != 0 {
				t.Errorf("round %d: %d handlers are left", round, informer.Handlers())
			}
			informer.Add(pod("q"))
			kept.Add(pod("p"))
			synctest.Wait()
			if n.Load() != 2*round+2 {
				t.Errorf("round %d: %d reconciles after the watch was taken away, want %d", round, n.Load(), 2*round+2)
			}
		}
		last, informer := pods(t)
		ctx, unwatch := context.WithCancel(t.Context())
		defer unwatch()
		if err := c.Watch(source.Until(ctx, last)); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		if len(c.sources) != 2 || len(c.current.sourceRuns) != 2 {
			t.Errorf("the controller remembers %d sources and %d runs, want the 2 that are left", len(c.sources), len(c.current.sourceRuns))
		}
		if err := end(); err != nil || kept.Handlers() != 0 || informer.Handlers() != 0 {
			t.Errorf("Start returned %v, and %d and %d handlers are left", err, kept.Handlers(), informer.Handlers())
		}
	})
}

// TestUntilEndsBeforeSync checks that a watch which ends before it has synced,
// or before the controller starts, does not delay the start.
func TestUntilEndsBeforeSync(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var n atomic.Int32
		c := unmanaged(t, uniqueName("until before sync"), counting(&n))
		never, informer := pods(t)
		ctx, unwatch := context.WithCancel(t.Context())
		over, cancel := context.WithCancel(t.Context())
		cancel()
		if err := errors.Join(c.Watch(source.Until(ctx, never)), c.Watch(source.Until(over, never))); err != nil {
			t.Fatal(err)
		}
		end := begin(t, c)
		if testutil.ToFloat64(c.metrics.workers) != 0 {
			t.Error("it works before its source has synced")
		}
		unwatch()
		synctest.Wait()
		if testutil.ToFloat64(c.metrics.workers) == 0 {
			t.Error("the watch that was taken away holds the start up")
		}
		if err := end(); err != nil || informer.Handlers() != 0 {
			t.Errorf("Start returned %v, and %d handlers are left", err, informer.Handlers())
		}
		if err := errors.Join(c.Watch(source.Until[reconcile.Request](t.Context(), nil)), c.Watch(source.Until(nil, never)), c.Start(t.Context())); err == nil || !strings.Contains(err.Error(), "source is nil") || !strings.Contains(err.Error(), "context is nil") {
			t.Errorf("mistakes are answered with %v", err)
		}
	})
}

// TestWarmup checks that sources start before Start, that reconciles start
// after it, and that they have the context of Start.
func TestWarmup(t *testing.T) {
	type key struct{}
	synctest.Test(t, func(t *testing.T) {
		yes := true
		var elected atomic.Int32
		src, informer := pods(t)
		c := unmanaged(t, "warm", reconcile.Func(func(ctx context.Context, _ reconcile.Request) (reconcile.Result, error) {
			if ctx.Value(key{}) == "elected" {
				elected.Add(1)
			}
			return reconcile.Result{}, nil
		}), func(o *Options) { o.EnableWarmup = &yes })
		if err := c.Watch(src); err != nil {
			t.Fatal(err)
		}
		warm, cool := context.WithCancel(t.Context())
		defer cool()
		warmed := make(chan error, 1)
		go func() { warmed <- c.Warmup(warm) }()
		synctest.Wait()
		informer.Add(pod("p"))
		informer.Synced()
		if err := <-warmed; err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		if informer.Handlers() != 1 || elected.Load() != 0 {
			t.Errorf("after the warm-up there are %d handlers and %d reconciles", informer.Handlers(), elected.Load())
		}
		ctx, cancel := context.WithCancel(context.WithValue(t.Context(), key{}, "elected"))
		ended := make(chan error, 1)
		go func() { ended <- c.Start(ctx) }()
		synctest.Wait()
		if elected.Load() != 1 || informer.Handlers() != 1 {
			t.Errorf("after Start there are %d reconciles and %d handlers", elected.Load(), informer.Handlers())
		}
		cancel()
		if err := <-ended; err != nil || informer.Handlers() != 0 {
			t.Errorf("Start returned %v, and %d handlers are left", err, informer.Handlers())
		}
		if err := begin(t, c)(); err != nil || elected.Load() != 1 {
			t.Errorf("the next start returned %v", err)
		}
	})
}

// TestWarmupWithoutStart covers warm-ups that fail, or that end before Start.
func TestWarmupWithoutStart(t *testing.T) {
	yes := true
	warm := func(o *Options) { o.EnableWarmup, o.CacheSyncTimeout = &yes, time.Minute }
	t.Run("off", func(t *testing.T) {
		var n atomic.Int32
		src, informer := pods(t)
		c := unmanaged(t, "off", counting(&n))
		if err := errors.Join(c.Watch(src), c.Warmup(t.Context())); err != nil || informer.Handlers() != 0 {
			t.Errorf("it warmed up: %v, %d handlers", err, informer.Handlers())
		}
	})
	t.Run("fails", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			var n atomic.Int32
			src, informer := pods(t)
			c := unmanaged(t, "warm fails", counting(&n), warm)
			if err := c.Watch(src); err != nil {
				t.Fatal(err)
			}
			if err := c.Warmup(t.Context()); err == nil || informer.Handlers() != 0 {
				t.Errorf("the warm-up ended with %v and %d handlers", err, informer.Handlers())
			}
		})
	})
	t.Run("Start while it fails", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			var n, starts atomic.Int32
			c := unmanaged(t, "warm fails slowly", counting(&n), warm)
			held := 0
			c.claim = func() (func(), error) { held++; return func() { held-- }, nil }
			c.release, _ = c.claim()
			// The first run blocks, and returns some time after its context has ended.
			src := source.Func(func(ctx context.Context, q queue) error {
				if starts.Add(1) == 1 {
					<-ctx.Done()
					time.Sleep(2 * time.Second)
				}
				q.Add(request("p"))
				return nil
			})
			if err := c.Watch(src); err != nil {
				t.Fatal(err)
			}
			warmed := make(chan error, 1)
			go func() { warmed <- c.Warmup(t.Context()) }()
			time.Sleep(time.Minute + time.Second)
			end := begin(t, c)
			if err := <-warmed; err == nil {
				t.Error("the warm-up succeeded")
			}
			if n.Load() != 1 || held != 1 {
				t.Errorf("%d reconciles, and the name is held %d times; want one each", n.Load(), held)
			}
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			if err := c.Start(ctx); err == nil {
				t.Error("a running controller starts again")
			}
			if err := end(); err != nil || held != 0 {
				t.Errorf("Start returned %v, and the name is held %d times", err, held)
			}
		})
	})
	t.Run("over before Start", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			var n atomic.Int32
			src, informer := pods(t)
			informer.Synced()
			c := unmanaged(t, "warm over", counting(&n), warm)
			if err := c.Watch(src); err != nil {
				t.Fatal(err)
			}
			ctx, cancel := context.WithCancel(t.Context())
			if err := c.Warmup(ctx); err != nil {
				t.Fatal(err)
			}
			cancel()
			synctest.Wait()
			if informer.Handlers() != 0 {
				t.Errorf("%d handlers are left after the warm-up", informer.Handlers())
			}
			end := begin(t, c)
			informer.Add(pod("p"))
			synctest.Wait()
			if err := end(); err != nil || n.Load() != 1 {
				t.Errorf("Start returned %v after %d reconciles", err, n.Load())
			}
		})
	})
}

// TestChannelFirstEvents checks that events sent before the start are not lost,
// and that the source runs as long as the controller (controller-runtime#942, controller-runtime#961, controller-runtime#1343).
func TestChannelFirstEvents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var n atomic.Int32
		events := make(chan event.GenericEvent, 10)
		events <- event.GenericEvent{Object: pod("before")}
		c := unmanaged(t, "channel", counting(&n))
		if err := c.Watch(source.Channel(events, &handler.EnqueueRequestForObject{})); err != nil {
			t.Fatal(err)
		}
		end := begin(t, c)
		events <- event.GenericEvent{Object: pod("after")}
		synctest.Wait()
		if err := end(); err != nil || n.Load() != 2 {
			t.Errorf("Start returned %v after %d reconciles, want 2", err, n.Load())
		}
	})
}

// TestNewQueue checks that the user's queue is used and created once per start.
func TestNewQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var n atomic.Int32
		made := 0
		c := unmanaged(t, "own queue", counting(&n), func(o *Options) {
			o.NewQueue = func(name string, limiter workqueue.TypedRateLimiter[reconcile.Request]) workqueue.TypedRateLimitingInterface[reconcile.Request] {
				made++
				if name != "own queue" || limiter == nil {
					t.Errorf("NewQueue got %q and %v", name, limiter)
				}
				return workqueue.NewTypedRateLimitingQueue(limiter)
			}
		})
		src, informer := pods(t)
		informer.Synced()
		if err := c.Watch(src); err != nil {
			t.Fatal(err)
		}
		for range 2 {
			end := begin(t, c)
			if err := end(); err != nil {
				t.Error(err)
			}
		}
		if made != 2 {
			t.Errorf("the queue was made %d times, want 2", made)
		}
	})
}

// TestInvalidOptions checks that a controller with invalid options is not
// created.
func TestInvalidOptions(t *testing.T) {
	ok := reconcile.Func(func(context.Context, reconcile.Request) (reconcile.Result, error) { return reconcile.Result{}, nil })
	for name, c := range map[string]struct {
		name string
		o    Options
	}{
		"no name":       {"", Options{Reconciler: ok}},
		"no reconciler": {"c", Options{}},
		"odd policy":    {"c", Options{Reconciler: ok, RetryPolicies: []RetryPolicy{{Name: "odd"}}}},
	} {
		if _, err := NewUnmanaged(c.name, c.o); err == nil {
			t.Errorf("%s: it is made", name)
		}
	}
	if _, err := New("c", nil, Options{Reconciler: ok}); err == nil {
		t.Error("it is made without a manager")
	}
}

func managed(t *testing.T, m manager.Manager, r reconcile.Func) *controller[reconcile.Request] {
	t.Helper()
	c, err := New(uniqueName("managed"), m, Options{Reconciler: r})
	must(t, err)
	return c.(*controller[reconcile.Request])
}

// queuing returns a source that adds keys when it starts.
func queuing(names ...string) source.Func {
	return func(_ context.Context, q queue) error {
		for _, name := range names {
			q.Add(request(name))
		}
		return nil
	}
}

func TestStartSharesTheFailureOfARunningWarmup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var lines logLines
		c := unmanaged(t, "shared failure", nop, func(o *Options) { o.EnableWarmup, o.Logger = new(true), lines.logger(0) })
		src, _ := pods(t)
		must(t, c.Watch(src))
		warmed := make(chan error, 1)
		go func() { warmed <- c.Warmup(t.Context()) }()
		time.Sleep(time.Second)
		err := c.Start(t.Context())
		warmErr := <-warmed
		if err == nil || !errors.Is(warmErr, err) || len(lines.with("Could not wait for Cache to sync")) != 1 {
			t.Errorf("Start returned %v, Warmup %v, and the log is %q", err, warmErr, lines.with(""))
		}
	})
}

func TestWatchAfterAFailedWarmupOnlyStoresTheSource(t *testing.T) {
	var lines logLines
	c := unmanaged(t, "stores", nop, func(o *Options) { o.EnableWarmup, o.Logger = new(true), lines.logger(0) })
	must(t, c.Watch(nil))
	err := c.Warmup(t.Context())
	must(t, c.Watch(&source.Informer{}))
	must(t, c.Watch(queuing()))
	got := lines.with("looks invalid")
	if err == nil || len(got) != 2 || !strings.Contains(got[0], "is nil") || !strings.Contains(got[1], "must specify") {
		t.Errorf("Warmup returned %v, and the warnings are %q", err, got)
	}
}

func TestQueueEndsWithItsWarmup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := unmanaged(t, "never elected", nop, func(o *Options) { o.EnableWarmup = new(true) })
		ctx, cancel := context.WithCancel(t.Context())
		must(t, c.Warmup(ctx))
		cancel()
		synctest.Wait()
		if !c.current.queue.ShuttingDown() {
			t.Error("the queue is still running")
		}
	})
}

func TestStopWaitsTenSecondsForASource(t *testing.T) {
	for blocks, want := range map[time.Duration]time.Duration{time.Second: time.Second, time.Minute: 10 * time.Second} {
		for _, inStart := range []bool{true, false} {
			synctest.Test(t, func(t *testing.T) {
				var lines logLines
				c := unmanaged(t, "slow source", nop, func(o *Options) { o.Logger = lines.logger(0) })
				events := make(chan event.GenericEvent, 1)
				events <- event.GenericEvent{}
				slow := source.Channel(events, handler.Funcs{GenericFunc: func(context.Context, event.GenericEvent, queue) { time.Sleep(blocks) }})
				if inStart {
					slow = source.Func(func(context.Context, queue) error {
						time.Sleep(blocks)
						return nil
					})
				}
				unsynced, _ := pods(t)
				must(t, c.Watch(unsynced))
				must(t, c.Watch(slow))
				began := time.Now()
				err := begin(t, c)()
				if took := time.Since(began); err != nil || took != want || len(lines.with("workers"))+len(lines.with(`"error"=`)) != 0 {
					t.Errorf("%s: Start returned %v after %s, want %s and neither workers nor errors in %q", slow, err, took, want, lines.with(""))
				}
				time.Sleep(blocks)
			})
		}
	}
}

func TestManagedControllerKeepsItsHistoryAcrossRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := managed(t, &fakeManager{}, nop)
		end := begin(t, c)
		c.history.RecordAll()
		c.current.queue.Add(request("p"))
		synctest.Wait()
		must(t, end())
		must(t, begin(t, c)())
		if got := c.history.State().Objects; len(got) != 1 {
			t.Errorf("the history has %+v, want the object of the first run", got)
		}
	})
}
