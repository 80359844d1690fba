// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package tracking

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/controller/priorityqueue"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/internal/extension"
)

// These tests run a Tracker on a stub cache, and reconcile the keys "a", "b" and "c". A queued key
// is written with its delay, as in "a in 0s".

// No event tells that a kind was installed or removed, or that its informer has stopped. A periodic
// check must notice that, and queue each key that has read the kind once.
func TestUpkeepQueuesEveryReaderOnce(t *testing.T) {
	healthy := feedState{version: "1"}
	notInstalled := feedState{version: "1", lookupErr: &meta.NoKindMatchError{}}
	tests := map[string]struct{ before, after feedState }{
		"kind is installed": {before: notInstalled, after: noObjects},
		"kind is removed":   {before: healthy, after: feedState{removed: true}},
		"informer stops":    {before: healthy, after: feedState{stopped: true}},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			withTracker(t, Declared{}, func(f *trackerFixture) {
				f.cache.setState(test.before)
				readByKey := map[string]extension.Read{
					"a": get("Pod", "1"), "b": get("Pod", "2"), "c": uncached(get("Secret", "1")),
				}
				for key, read := range readByKey {
					f.reconcile(key, func(ctx context.Context) {
						err := f.observeRead(ctx, read, func() error { return nil })
						expect.Equal(f.t, "error for "+key, fmt.Sprint(err), fmt.Sprint(test.before.lookupErr))
					})
					// The caller may reuse its object, so the Tracker must not rely on it.
					read.Into.GetObjectKind().SetGroupVersionKind(schema.GroupVersionKind{})
				}
				f.wantQueued("before the change", nothingQueued)

				f.cache.setState(test.after)

				f.wantQueued("at the next check", "a in 0s, b in 0s, c in 0s")
				f.wantQueued("at the check after that", nothingQueued)
			})
		})
	}
}

func TestKindThatNobodyWaitsForIsForgotten(t *testing.T) {
	withTracker(t, Declared{}, func(f *trackerFixture) {
		f.cache.setState(feedState{lookupErr: errors.New("not installed")})
		readOfMissingKind := get("Secret", "s")
		readOfMissingKind.IsMissing = true
		f.reconcileWithReads("a", readOfMissingKind)
		f.wantTrackedReads("while the key waits for the kind", map[string]int{"a": 1})

		f.reconcile("a", func(context.Context) {})

		f.wantQueued("after a reconcile without the read", nothingQueued)
		f.wantTrackedReads("after a reconcile without the read", nil)
		expect.Equal(f.t, "kinds that are still looked for", len(f.run.missing), 0)
	})
}

func TestStopRemovesHandlersAndLetsReconcilesFinish(t *testing.T) {
	withTracker(t, Declared{}, func(f *trackerFixture) {
		f.cache.setState(feedState{cancelErr: errors.New("cancel failed")})
		f.reconcileWithReads("a", get("Pod", "p")) // adds a handler for Pods

		f.reconcile("b", func(ctx context.Context) {
			f.stop()
			<-f.run.Done()
			f.read(ctx, get("Secret", "s")) // must succeed without adding a handler
		})
		ranUntracked := false
		f.reconcile("c", func(ctx context.Context) {
			ranUntracked = ctx.Value(extension.ReadObserverKey{}) == nil
		})

		f.wantQueued("after the stop", nothingQueued)
		expect.Equal(f.t, "handlers for Pods", len(f.cache.feeds["Pod"].handlers), 0)
		expect.Equal(f.t, "handlers for Secrets", len(f.cache.feeds["Secret"].handlers), 0)
		expect.Equal(f.t, "a later reconcile runs untracked", ranUntracked, true)
		expect.Contains(f.t, "log", f.logged, "cancel failed")
	})
}

func TestConcurrentReadsShareAHandler(t *testing.T) {
	ownsSecrets := Declared{Owns: []Owned{{Object: object("Secret", "")}}}
	withTracker(t, ownsSecrets, func(f *trackerFixture) {
		// Owns causes a lookup between finding no handler and adding one. Both workers wait there.
		f.cache.lookupDelay = time.Second
		var workers sync.WaitGroup
		for _, key := range []string{"a", "b"} {
			workers.Go(func() { f.reconcileWithReads(key, get("Secret", "s")) })
		}
		workers.Wait()

		f.eventHandler("Secret").OnDelete(object("Secret", "s"))

		f.wantQueued("by the first handler", "a in 0s, b in 0s")
	})
}

// Once a minute, the Tracker forgets the keys whose object is known not to exist, unless they are
// being reconciled.
func TestSweepDropsOnlyIdleKeysThatAreGone(t *testing.T) {
	withTracker(t, forPods(), func(f *trackerFixture) {
		f.cache.setState(feedState{unlisted: true})
		f.reconcileWithReads("a", get("Secret", "s"))
		f.reconcileWithReads("b", get("Secret", "s"))
		f.wantTrackedReads("before the Pods are listed", map[string]int{"a": 1, "b": 1})

		f.reconcile("c", func(ctx context.Context) {
			f.read(ctx, get("Secret", "s"))
			f.cache.setState(noObjects)
			time.Sleep(time.Minute + time.Second)
			f.wantTrackedReads("after the sweep", map[string]int{"c": 1})
		})

		f.wantTrackedReads("after the last reconcile has ended", nil)
	})
}

// A program can call the controller's Reconcile while a worker has the same key.
func TestLaterOfTwoOverlappingReconcilesCounts(t *testing.T) {
	withTracker(t, forPods(), func(f *trackerFixture) {
		f.reconcile("a", func(earlierCtx context.Context) {
			f.read(earlierCtx, get("Secret", "earlier-1"))
			f.reconcileWithReads("a", get("Secret", "later-1"), get("Secret", "later-2"))
			f.read(earlierCtx, get("Secret", "earlier-2"))
		})
		f.wantTrackedReads("after both reconciles", map[string]int{"a": 2})

		f.eventHandler("Secret").OnDelete(object("Secret", "earlier-2"))
		f.wantQueued("for a read of the earlier reconcile", nothingQueued)
	})
}

// If the first reconcile seems to read nothing, it probably uses the wrong client or context.
func TestFirstReconcileWithoutAReadIsLogged(t *testing.T) {
	tests := map[string]struct {
		firstReads   []extension.Read
		wantWarnings int
	}{
		"the first reconcile reads": {firstReads: []extension.Read{get("Pod", "a")}, wantWarnings: 0},
		"no reconcile reads":        {wantWarnings: 1},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			withTracker(t, forPods(), func(f *trackerFixture) {
				f.reconcileWithReads("a", test.firstReads...)
				f.reconcile("b", func(context.Context) {})

				expect.Equal(f.t, "warnings", strings.Count(f.logged, "has seen no read"), test.wantWarnings)
			})
		})
	}
}

// When the Tracker queues a key without an event, it names the object for the debug page.
func TestRecheckHasACause(t *testing.T) {
	queue := priorityqueue.New[string]("").(priorityqueue.Causal[string])
	defer queue.ShutDown()
	trackerRun := &run[string]{queue: queue}
	secretKey := types.NamespacedName{Namespace: "ns", Name: "s"}

	trackerRun.enqueue("a", 0, secretKey)

	taken, _ := queue.Take()
	causes, _ := taken.Causes()
	expect.Equal(t, "causes", causes, []priorityqueue.Cause{
		{Source: "tracked reads", Event: priorityqueue.Generic, Object: secretKey, Count: 1},
	})
}
