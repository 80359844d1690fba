// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package external_test

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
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
	loop := f.reconciler.(external.Loop)
	options := loop.Options
	options.Reconciler, options.SkipNameValidation, options.Logger = loop, new(true), logr.Discard()
	c, err := controller.NewUnmanaged("thing", options)
	f.must(err)
	f.must(c.Watch(loop.Source))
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

// runThrottled runs a controller for new objects, each of which is queued again during the first pause, as its
// finalizer's event would have it. It returns how many resources exist, and how many reconciles that took.
func runThrottled(t *testing.T, objects int, duration time.Duration, throttle func(*fixture)) (resources, reconciles int) {
	service := &pagedService{}
	inBubble(t, service, ThingSpec{}, func(f *fixture) {
		f.options.Transport, f.options.Poll = &oneAtATime{next: f}, 24*time.Hour
		var connections atomic.Int64
		r := pagedReconciler(true)
		connect := r.Connect
		r.Connect = func(ctx context.Context, thing *Thing, s *external.Session) (external.Client[*Record], error) {
			connections.Add(1)
			return connect(ctx, thing, s)
		}
		start(f, r)

		throttle(f)
		things := f.addMany(objects)
		for _, f.thing = range things {
			f.step()
		}
		f.runController(things, duration)
		resources, reconciles = len(service.records), int(connections.Load())
	})
	return resources, reconciles
}

func TestThrottledObjectsCatchUp(t *testing.T) {
	for _, length := range []time.Duration{10 * time.Second, 2 * time.Minute} {
		resources, _ := runThrottled(t, 50, length+20*time.Second, func(f *fixture) {
			end := time.Now().Add(length)
			f.intercept = func(w http.ResponseWriter, _ *http.Request) bool {
				if time.Now().Before(end) {
					w.Header().Set("Retry-After", "14")
					w.WriteHeader(http.StatusTooManyRequests)
				}
				return time.Now().Before(end)
			}
		})
		expect.Equal(t, fmt.Sprint("resources 20s after a throttle of ", length), resources, 50)
	}
}

// The provider allows 20 requests in each ten seconds, which is enough for five or six objects.
func TestThrottleCostsLinearly(t *testing.T) {
	for _, objects := range []int{40, 160, 320} {
		duration := time.Duration(objects) * 3 * time.Second
		resources, reconciles := runThrottled(t, objects, duration, func(f *fixture) { f.throttle(20, 10*time.Second) })
		t.Logf("%d objects: %d reconciles", objects, reconciles)
		expect.Equal(t, fmt.Sprint("resources after ", duration), resources, objects)
		if reconciles > 7*objects {
			t.Errorf("got %d reconciles for %d objects, want at most 7 for each", reconciles, objects)
		}
	}
}
