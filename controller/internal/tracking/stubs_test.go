// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package tracking

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"
	"github.com/go-logr/logr/funcr"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	toolscache "k8s.io/client-go/tools/cache"
	"k8s.io/client-go/util/workqueue"

	"github.com/wherry-dev/wherry/cache/informertest"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/internal/extension"
)

// This file runs a Tracker on a stub cache, which can stay in states that a real cache passes
// through only for a moment.

// feedState is what the stub cache says about a kind.
type feedState struct {
	version   string        // the resourceVersion of every object; if empty, no object exists
	unlisted  bool          // the initial list has not arrived
	stopped   bool          // the informer has stopped
	removed   bool          // the kind was removed from the server
	syncDelay time.Duration // how long Await takes

	lookupErr, subscribeErr, cancelErr error // returned by FeedOf, Subscribe and Cancel
}

// noObjects is the state of a healthy kind that is empty.
var noObjects = feedState{}

// A stubFeed stands in for the informers of one kind, and for the subscriptions to them.
type stubFeed struct {
	extension.Feed
	sync.Mutex
	feedState
	handlers []toolscache.ResourceEventHandler
}

func (f *stubFeed) state() feedState {
	f.Lock()
	defer f.Unlock()
	return f.feedState
}

func (f *stubFeed) Subscribe(h toolscache.ResourceEventHandler) (extension.Subscription, error) {
	f.Lock()
	defer f.Unlock()
	if f.subscribeErr == nil {
		f.handlers = append(f.handlers, h)
	}
	return f, f.subscribeErr
}

// Cancel removes the oldest handler.
func (f *stubFeed) Cancel() error {
	f.Lock()
	defer f.Unlock()
	f.handlers = f.handlers[1:]
	return f.cancelErr
}

func (f *stubFeed) Await(context.Context, string) error {
	time.Sleep(f.state().syncDelay)
	return nil
}

func (*stubFeed) Namespaced() bool  { return true }
func (f *stubFeed) IsStopped() bool { return f.state().stopped }
func (f *stubFeed) IsRemoved() bool { return f.state().removed }
func (f *stubFeed) Version(types.NamespacedName) (version string, listed bool) {
	return f.state().version, !f.state().unlisted
}

type stubCache struct {
	informertest.FakeInformers
	extension.Cache
	feeds       map[string]*stubFeed // by kind
	lookupDelay time.Duration        // how long FeedOf takes
}

func (c *stubCache) FeedOf(_ context.Context, read extension.Read) (extension.Feed, error) {
	time.Sleep(c.lookupDelay)
	if read.Into == nil {
		return nil, errors.New("no object")
	}
	feed := c.feeds[read.Into.GetObjectKind().GroupVersionKind().Kind]
	if feed == nil {
		return nil, errors.New("unknown kind")
	}
	return feed, feed.state().lookupErr
}

// setState gives all kinds the same state.
func (c *stubCache) setState(state feedState) {
	for _, feed := range c.feeds {
		feed.Lock()
		feed.feedState = state
		feed.Unlock()
	}
}

// A trackerFixture is a running Tracker. It also serves as the Tracker's queue.
type trackerFixture struct {
	workqueue.TypedRateLimitingInterface[reconcile.Request]
	t       *testing.T
	cache   *stubCache
	tracker *Tracker[reconcile.Request]
	run     *run[reconcile.Request]
	ctx     context.Context
	stop    context.CancelFunc

	mu     sync.Mutex
	queued []string // keys with their delays, such as "a in 5s"
	logged string
}

// withTracker runs a test in virtual time. At first, every Pod and Secret exists at version "1".
func withTracker(t *testing.T, declared Declared, test func(*trackerFixture)) {
	synctest.Test(t, func(t *testing.T) {
		f := &trackerFixture{t: t, cache: &stubCache{feeds: map[string]*stubFeed{"Pod": {}, "Secret": {}}}}
		f.cache.setState(feedState{version: "1"})
		logger := funcr.New(func(_, line string) {
			f.mu.Lock()
			defer f.mu.Unlock()
			f.logged += line
		}, funcr.Options{})
		f.ctx, f.stop = context.WithCancel(logr.NewContext(t.Context(), logger))

		declared.Scheme = runtime.NewScheme()
		f.tracker = New[reconcile.Request](f.cache, declared)
		expect.ErrorIs(t, "Validate", f.tracker.Validate(), nil)
		expect.ErrorIs(t, "Start", f.tracker.Start(f.ctx, f), nil)
		f.run = f.tracker.current.Load()

		test(f)
	})
}

func (f *trackerFixture) Add(key reconcile.Request) { f.AddAfter(key, 0) }

func (f *trackerFixture) AddAfter(key reconcile.Request, delay time.Duration) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.queued = append(f.queued, fmt.Sprint(key.Name, " in ", delay))
}

// eventHandler returns the first handler that the Tracker has registered for kind.
func (f *trackerFixture) eventHandler(kind string) toolscache.ResourceEventHandler {
	return f.cache.feeds[kind].handlers[0]
}

const nothingQueued = ""

// wantQueued waits for one of the Tracker's periodic checks. Then it checks the distinct keys that
// were queued since the last call, in the form "a in 0s, b in 5s".
func (f *trackerFixture) wantQueued(when, want string) {
	f.t.Helper()
	time.Sleep(5 * time.Second)
	synctest.Wait()

	f.mu.Lock()
	defer f.mu.Unlock()
	slices.Sort(f.queued)
	expect.Equal(f.t, "queued "+when, strings.Join(slices.Compact(f.queued), ", "), want)
	f.queued = nil
}

// wantTrackedReads checks which keys the Tracker remembers, and how many reads of each.
func (f *trackerFixture) wantTrackedReads(when string, want map[string]int) {
	f.t.Helper()
	f.run.mu.Lock()
	defer f.run.mu.Unlock()

	got := map[string]int{}
	for key, reader := range f.run.readers {
		got[key.Name] = len(reader.notes)
	}
	if !maps.Equal(got, want) {
		f.t.Errorf("%s: the tracked reads are %v, want %v", when, got, want)
	}
}

// reconcile calls work within a tracked reconcile of the key with the given name.
func (f *trackerFixture) reconcile(name string, work func(context.Context)) {
	inner := reconcile.Func(func(ctx context.Context, _ reconcile.Request) (reconcile.Result, error) {
		work(ctx)
		return reconcile.Result{}, nil
	})
	key := types.NamespacedName{Namespace: "ns", Name: name}
	_, err := f.tracker.Wrap(inner).Reconcile(f.ctx, reconcile.Request{NamespacedName: key})
	expect.ErrorIs(f.t, "Reconcile of "+name, err, nil)
}

// reconcileWithReads reconciles a key with reads that must all succeed.
func (f *trackerFixture) reconcileWithReads(name string, all ...extension.Read) {
	f.reconcile(name, func(ctx context.Context) {
		for _, read := range all {
			f.read(ctx, read)
		}
	})
}

// read reports a successful read to the Tracker, which must accept it.
func (f *trackerFixture) read(ctx context.Context, read extension.Read) {
	f.t.Helper()
	err := f.observeRead(ctx, read, func() error { return nil })
	expect.ErrorIs(f.t, "read of "+read.Key.String(), err, nil)
}

// observeRead passes a read through the Tracker, as a client does. The Tracker calls perform.
func (f *trackerFixture) observeRead(ctx context.Context, read extension.Read, perform func() error) error {
	read.Cache = f.cache
	observer := ctx.Value(extension.ReadObserverKey{}).(extension.ReadObserver)
	return observer.ObserveRead(ctx, read, perform)
}

// object returns the metadata of an object at version "1".
func object(kind, name string) *metav1.PartialObjectMetadata {
	return &metav1.PartialObjectMetadata{
		TypeMeta:   metav1.TypeMeta{APIVersion: "v1", Kind: kind},
		ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: name, UID: types.UID(name), ResourceVersion: "1"},
	}
}

// get describes a cached Get.
func get(kind, name string) extension.Read {
	obj := object(kind, name)
	return extension.Read{Kind: obj.GroupVersionKind(), Into: obj, Key: client.ObjectKeyFromObject(obj)}
}

// listOf describes a cached List that returns items.
func listOf(kind string, items ...metav1.PartialObjectMetadata) extension.Read {
	read := get(kind, "")
	read.IsList = true
	read.Into = &metav1.PartialObjectMetadataList{TypeMeta: object(kind, "").TypeMeta, Items: items}
	return read
}

// uncached makes read go to the API server.
func uncached(read extension.Read) extension.Read {
	read.Live = true
	return read
}

// forPods describes a controller that was built with For(&corev1.Pod{}).
func forPods() Declared {
	return Declared{For: object("Pod", ""), ForKind: schema.GroupKind{Kind: "Pod"}}
}
