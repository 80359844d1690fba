// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package tracking

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/internal/extension"
	"github.com/wherry-dev/wherry/internal/reads"
)

// These tests run a Tracker on a stub cache. A "note" is the Tracker's record of one read. A queued
// key is written with its delay, as in "a in 5s".

// A Get needs no note if it is for the key's own object, cannot find anything, or is a repetition.
func TestWhichReadsLeaveANote(t *testing.T) {
	withTracker(t, forPods(), func(f *trackerFixture) {
		ownPod := get("Pod", "needless")
		withoutName := get("Secret", "")
		withoutNamespace := get("Secret", "s")
		withoutNamespace.Key.Namespace = ""

		f.reconcileWithReads("needless", ownPod, withoutName, withoutNamespace)
		f.reconcileWithReads("same-name", get("Secret", "same-name"))
		f.reconcileWithReads("repeats", get("Secret", "s"), get("Pod", "s"), get("Secret", "s"))

		f.wantTrackedReads("after the reads", map[string]int{"same-name": 1, "repeats": 2})
	})
}

func TestReadThatOutlivesItsReconcileLeavesNoNote(t *testing.T) {
	withTracker(t, Declared{}, func(f *trackerFixture) {
		var endedCtx context.Context
		f.reconcile("a", func(ctx context.Context) {
			endedCtx = ctx
			f.read(ctx, get("Secret", "in-time"))

			f.cache.setState(feedState{syncDelay: time.Second, stopped: true})
			go f.read(ctx, get("Secret", "ends-too-late"))
			synctest.Wait() // until that read waits for the cache
		})
		f.read(endedCtx, get("Pod", "begins-too-late"))
		time.Sleep(2 * time.Second)

		f.wantTrackedReads("after all three reads", map[string]int{"a": 1})
		expect.Equal(f.t, "IsWatched", reads.IsWatched(endedCtx, schema.GroupKind{Kind: "Secret"}), false)
		expect.Equal(f.t, "handlers for Pods", len(f.cache.feeds["Pod"].handlers), 0)
	})
}

// Without For, the Tracker guesses a key's own object: the first read must be a Get with the key's
// name, of a kind passed to Watches. A key is forgotten if that object does not exist.
func TestOwnObjectWithoutFor(t *testing.T) {
	watchesPods := Declared{Watches: []client.Object{object("Pod", "")}}
	withTracker(t, watchesPods, func(f *trackerFixture) {
		f.cache.setState(noObjects)

		f.reconcileWithReads("own", get("Pod", "own"), get("Secret", "s"))
		f.reconcileWithReads("not-first", get("Secret", "s"), get("Pod", "not-first"))
		f.reconcileWithReads("other-kind", get("Secret", "other-kind"))
		f.reconcileWithReads("other-name", get("Pod", "p"))
		f.reconcileWithReads("", listOf("Pod")) // Like this key, a List has an empty name.

		allButOwn := map[string]int{"not-first": 2, "other-kind": 1, "other-name": 1, "": 1}
		f.wantTrackedReads("without For", allButOwn)
	})

	// With For, the Tracker does not guess.
	withFor := forPods()
	withFor.Watches = []client.Object{object("Secret", "")}
	withTracker(t, withFor, func(f *trackerFixture) {
		f.cache.feeds["Secret"].feedState = noObjects

		f.reconcileWithReads("a", get("Secret", "a"))

		f.wantTrackedReads("with For", map[string]int{"a": 1})
	})
}

var errNotFound = apierrors.NewNotFound(schema.GroupResource{}, "s")

// A readCase is one read by the reconciler of the Pod "a", in a controller that owns Secrets.
type readCase struct {
	state        feedState
	read         extension.Read
	err          error // what the read returns, and what the reconciler must get
	wantAttempts int   // how often the Tracker performs the read
	wantQueued   string
}

func (test readCase) run(t *testing.T) {
	declared := forPods()
	declared.Owns = []Owned{{Object: object("Secret", "")}}
	withTracker(t, declared, func(f *trackerFixture) {
		f.cache.setState(test.state)
		attempts := 0
		perform := func() error {
			attempts++
			return test.err
		}

		var err error
		f.reconcile("a", func(ctx context.Context) { err = f.observeRead(ctx, test.read, perform) })

		expect.Equal(f.t, "error", fmt.Sprint(err), fmt.Sprint(test.err))
		expect.Equal(f.t, "attempts", attempts, test.wantAttempts)
		f.wantQueued("after the read", test.wantQueued)
	})
}

// If an uncached read returns a version that the watch has not seen, its event may never come. So
// the key is reconciled again after a minute, unless For or Owns is responsible for the object.
func TestWhenAReadPlansAReconcile(t *testing.T) {
	watchBehind, watchCurrent := feedState{version: "0"}, feedState{version: "1"} // Reads return "1".
	child := *object("Secret", "child")
	child.OwnerReferences = []metav1.OwnerReference{{APIVersion: "v1", Kind: "Pod", Name: "a", Controller: new(true)}}
	tests := map[string]readCase{
		"Get is ahead of the watch": {
			state: watchBehind, read: uncached(get("Secret", "s")),
			wantAttempts: 1, wantQueued: "a in 1m0s",
		},
		"second item of a List is ahead": {
			state: watchBehind, read: uncached(listOf("Secret", child, *object("Secret", "s"))),
			wantAttempts: 1, wantQueued: "a in 1m0s",
		},
		"only a child is ahead": {
			state: watchBehind, read: uncached(listOf("Secret", child)),
			wantAttempts: 1, wantQueued: nothingQueued,
		},
		"only the own object is ahead": {
			state: watchBehind, read: uncached(listOf("Pod", *object("Pod", "a"))),
			wantAttempts: 1, wantQueued: nothingQueued,
		},
		"watch is up to date": {
			state: watchCurrent, read: uncached(get("Secret", "s")),
			wantAttempts: 1, wantQueued: nothingQueued,
		},
		"read is cached": {
			state: watchBehind, read: get("Secret", "s"),
			wantAttempts: 1, wantQueued: nothingQueued,
		},
		"object is not found": {
			state: watchBehind, read: uncached(get("Secret", "s")), err: errNotFound,
			wantAttempts: 1, wantQueued: nothingQueued,
		},
	}
	for name, test := range tests {
		t.Run(name, test.run)
	}
}

// If no working watch covers a read, the key is reconciled again soon.
func TestReadWithoutAWatchPlansAReconcile(t *testing.T) {
	kindRemoved := feedState{removed: true}
	noMatchErr := errors.Join(errNotFound, &meta.NoKindMatchError{})
	subscribeErr := errors.New("handler refused")
	tests := map[string]readCase{
		"NotFound from the server is repeated to see if the kind is gone": {
			state: kindRemoved, read: uncached(get("Secret", "s")), err: errNotFound,
			wantAttempts: 2, wantQueued: "a in 5s",
		},
		"NotFound from the cache is not repeated": {
			state: kindRemoved, read: get("Secret", "s"), err: errNotFound,
			wantAttempts: 1, wantQueued: "a in 5s",
		},
		"kind is back before its watch": {
			state: kindRemoved, read: uncached(get("Secret", "s")),
			wantAttempts: 1, wantQueued: "a in 5s",
		},
		"after NoMatch, the key waits for the kind instead": {
			state: kindRemoved, read: uncached(get("Secret", "s")), err: noMatchErr,
			wantAttempts: 1, wantQueued: nothingQueued,
		},
		"handler cannot be added": {
			state: feedState{version: "1", subscribeErr: subscribeErr}, read: get("Secret", "s"), err: subscribeErr,
			wantAttempts: 0, wantQueued: "a in 0s",
		},
		"check after five seconds ends the watch during the read": {
			state: feedState{version: "1", stopped: true, syncDelay: 6 * time.Second}, read: get("Secret", "s"),
			wantAttempts: 1, wantQueued: "a in 0s",
		},
	}
	for name, test := range tests {
		t.Run(name, test.run)
	}
}

// The kind returns and is removed again between two periodic checks, so only the read has seen it.
func TestEachRemovalBetweenReadsIsNoticed(t *testing.T) {
	withTracker(t, Declared{}, func(f *trackerFixture) {
		for _, when := range []string{"after the first removal", "after the second removal"} {
			f.cache.setState(noObjects)
			f.reconcileWithReads("a", get("Secret", "s"))

			f.cache.setState(feedState{removed: true})

			f.wantQueued(when, "a in 0s")
		}
	})
}

// Changing a selector after a List does not change which objects are tracked.
func TestCallerMayReuseItsSelector(t *testing.T) {
	withTracker(t, Declared{}, func(f *trackerFixture) {
		callersLabels := labels.Set{"app": "web"}
		read := listOf("Secret")
		read.Labels = labels.ValidatedSetSelector(callersLabels) // shares the map
		f.reconcileWithReads("a", read)
		callersLabels["app"] = "db"

		created := object("Secret", "s")
		created.Labels = labels.Set{"app": "web"}
		f.eventHandler("Secret").OnAdd(created, false)

		f.wantQueued("for a Secret that the original selector matches", "a in 0s")
	})
}
