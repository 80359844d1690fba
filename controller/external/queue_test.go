// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package external_test

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/client-go/util/workqueue"

	"github.com/wherry-dev/wherry/controller"
	"github.com/wherry-dev/wherry/controller/external"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/controller/source"
	"github.com/wherry-dev/wherry/internal/expect"
)

// In these tests, many objects compete for the workers or for the provider.

// A findOnly client has an up-to-date record for each key, and calls before in each search.
type findOnly struct {
	scripted
	before func(context.Context) error
}

func (c findOnly) Find(ctx context.Context, key string) ([]*Record, error) {
	return []*Record{{ID: key, Key: key, Cluster: clusterUID}}, c.before(ctx)
}

// The searches for 24 objects hang, and those for 20 others with the same credentials don't.
func TestTimedOutObjectsWaitBehindTheOthers(t *testing.T) {
	answering(t, http.StatusOK, nil, func(f *fixture) {
		var mu sync.Mutex
		var longestGap time.Duration
		lastPoll := map[string]time.Time{}
		search := func(ctx context.Context, thing *Thing) error {
			if thing.Spec.Value == "hangs" {
				<-ctx.Done()
				return ctx.Err()
			}
			mu.Lock()
			defer mu.Unlock()
			if last, isRepeated := lastPoll[thing.Name]; isRepeated {
				longestGap = max(longestGap, time.Since(last))
			}
			lastPoll[thing.Name] = time.Now()
			return nil
		}
		r := pagedReconciler(false)
		r.Connect = func(_ context.Context, thing *Thing, _ *external.Session) (external.Client[*Record], error) {
			return findOnly{before: func(ctx context.Context) error { return search(ctx, thing) }}, nil
		}
		f.options.Poll = 5 * time.Second
		start(f, r)

		var all []*Thing
		for i := range 24 {
			all = append(all, f.add(fmt.Sprint("hanging-", i), ThingSpec{Value: "hangs"}))
		}
		healthy := f.addMany(20)
		f.runController(append(all, healthy...), 10*time.Minute)

		f.Logf("a healthy object has waited up to %s between two polls", longestGap)
		if longestGap > f.options.Timeout {
			f.Errorf("got %s between two polls of a healthy object, want at most the timeout, %s", longestGap, f.options.Timeout)
		}
		for _, thing := range healthy {
			f.must(f.client.Get(f.Context(), requestFor(thing).NamespacedName, thing))
			expect.Equal(f, thing.Name+" is Ready", meta.IsStatusConditionTrue(thing.Status.Conditions, "Ready"), true)
		}
	})
}

// runController queues the objects in a real controller, and runs that for a while.
func (f *fixture) runController(things []*Thing, duration time.Duration) {
	c, err := controller.NewUnmanaged("thing", controller.Options{
		Reconciler: f.reconciler, MaxConcurrentReconciles: f.options.Workers, SkipNameValidation: new(true), Logger: logr.Discard(),
	})
	f.must(err)
	f.must(c.Watch(source.Func(func(_ context.Context, queue workqueue.TypedRateLimitingInterface[reconcile.Request]) error {
		for _, thing := range things {
			queue.Add(requestFor(thing))
		}
		return nil
	})))

	ctx, cancel := context.WithCancel(f.Context())
	defer time.AfterFunc(duration, cancel).Stop()
	f.must(c.Start(ctx))
}

// Each object is retried when the controller would retry it. The provider allows 20 requests in each
// ten seconds, and asks for a pause until the next window.
func TestThrottleCostsLinearly(t *testing.T) {
	retriesPerObject := func(objects int) (perObject float64) {
		service := &pagedService{}
		inBubble(t, service, ThingSpec{}, func(f *fixture) {
			start(f, pagedReconciler(true))
			due := map[*Thing]time.Time{}
			for _, thing := range f.addMany(objects) {
				due[thing] = time.Now()
			}

			reconciles, began := 0, time.Now()
			f.throttle(20, 10*time.Second)
			for ; len(due) > 0; reconciles++ {
				f.thing = earliest(due)
				next := f.thing
				time.Sleep(time.Until(due[next]))
				f.step()
				due[next] = time.Now().Add(max(external.PauseAfter(f.err), time.Second))
				if meta.IsStatusConditionTrue(f.thing.Status.Conditions, "Ready") {
					delete(due, next)
				}
			}
			perObject = float64(reconciles) / float64(objects)
			f.Logf("%d objects: %d reconciles, and all are Ready after %s", objects, reconciles, time.Since(began))
		})
		return perObject
	}

	// Most objects are refused twice before they are given a turn, and a turn succeeds two times in three.
	for _, objects := range []int{40, 160} {
		if got := retriesPerObject(objects); got > 4.5 {
			t.Errorf("got %.1f reconciles for each of %d objects, want at most 4.5", got, objects)
		}
	}
}

func earliest(due map[*Thing]time.Time) (first *Thing) {
	for thing, at := range due {
		if first == nil || at.Before(due[first]) || at.Equal(due[first]) && thing.Name < first.Name {
			first = thing
		}
	}
	return first
}

// throttle makes the provider answer only so many requests in each window.
func (f *fixture) throttle(limit int, window time.Duration) {
	var end time.Time
	var requests int
	f.intercept = func(w http.ResponseWriter, _ *http.Request) bool {
		if !time.Now().Before(end) {
			end, requests = time.Now().Add(window), 0
		}
		if requests++; requests <= limit {
			return false
		}
		w.Header().Set("Retry-After", end.Add(time.Second-1).UTC().Format(http.TimeFormat))
		w.WriteHeader(http.StatusTooManyRequests)
		return true
	}
}
