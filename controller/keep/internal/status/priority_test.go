// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package status_test

import (
	"context"
	"fmt"
	"maps"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/client-go/util/workqueue"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/fake"
	"github.com/wherry-dev/wherry/controller"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/keep/internal/keeptest"
	"github.com/wherry-dev/wherry/controller/priorityqueue"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/controller/source"
	"github.com/wherry-dev/wherry/internal/expect"
)

// After 100 seconds of waiting, keep.Status polls an object with a low priority. These tests check
// which priority the object has once the wait is over, in a controller that cannot keep up.

const defaultPriority = 0

// busyController has one worker, and takes a second for each reconcile. It watches nothing, so only
// the test and the results of reconciles put keys into its queue.
type busyController struct {
	client client.Client
	queue  priorityqueue.PriorityQueue[reconcile.Request]

	mu         sync.Mutex
	reconciles map[string]int // by the name of the Site
}

// timedWork is the work of a reconcile. elapsed is the time since the controller has started.
type timedWork func(siteName string, elapsed time.Duration) (reconcile.Result, error)

// startBusyController runs work inside keep.Status until the test ends. It needs a synctest bubble.
func startBusyController(t *testing.T, work timedWork) *busyController {
	start := time.Now()
	busy := &busyController{
		client:     fake.NewClientBuilder().WithScheme(keeptest.NewScheme()).WithStatusSubresource(&keeptest.Site{}).Build(),
		reconciles: map[string]int{},
	}
	reconciler := reconcile.Func(func(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
		busy.mu.Lock()
		busy.reconciles[req.Name]++
		busy.mu.Unlock()

		var site keeptest.Site
		if err := busy.client.Get(ctx, req.NamespacedName, &site); err != nil {
			return reconcile.Result{}, err
		}
		time.Sleep(time.Second)
		return keep.Status(ctx, busy.client, &site, keeptest.WorkReturning(work(req.Name, time.Since(start))))
	})
	captureQueue := func(_ context.Context, q workqueue.TypedRateLimitingInterface[reconcile.Request]) error {
		busy.queue = q.(priorityqueue.PriorityQueue[reconcile.Request])
		return nil
	}

	c, err := controller.NewUnmanaged("busy", controller.Options{
		Reconciler:         reconciler,
		Logger:             logr.Discard().WithName("quiet"),
		SkipNameValidation: new(true),
	})
	keeptest.Must(t, err)
	keeptest.Must(t, c.Watch(source.Func(captureQueue)))
	keeptest.RunUntilTestEnds(t, c.Start)
	synctest.Wait()
	return busy
}

// addSite creates a Site, and queues it as an event handler would.
func (b *busyController) addSite(t *testing.T, name string, priority int) {
	site := keeptest.SiteNamed(name)
	keeptest.Must(t, b.client.Create(t.Context(), site))

	request := reconcile.Request{NamespacedName: client.ObjectKeyFromObject(site)}
	b.queue.AddWithOpts(priorityqueue.AddOpts{Priority: &priority}, request)
}

// reconcilesDuring lets period pass, and returns how often each Site was reconciled meanwhile.
func (b *busyController) reconcilesDuring(period time.Duration) map[string]int {
	b.mu.Lock()
	clear(b.reconciles)
	b.mu.Unlock()

	time.Sleep(period)

	b.mu.Lock()
	defer b.mu.Unlock()
	return maps.Clone(b.reconciles)
}

// A Site with a high priority still goes before a backlog after it has waited for three minutes.
func TestOwnerKeepsItsPriorityAfterALongWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const highPriority, backlog, interval = 100, 600, 30 * time.Second
		busy := startBusyController(t, func(name string, elapsed time.Duration) (reconcile.Result, error) {
			switch {
			case name != "urgent":
				return reconcile.Result{}, nil
			case elapsed < 3*time.Minute:
				return reconcile.Result{}, terminatingChildError()
			}
			return reconcile.Result{RequeueAfter: interval}, nil
		})
		busy.addSite(t, "urgent", highPriority)
		time.Sleep(5 * time.Minute)
		for i := range backlog {
			busy.addSite(t, fmt.Sprint("new-", i), defaultPriority)
		}

		// A round has the interval, the Site's reconcile, and at most two reconciles of others.
		const rounds, roundTime = 10, interval + 3*time.Second
		reconciles := busy.reconcilesDuring(rounds * roundTime)

		if got := reconciles["urgent"]; got < rounds {
			t.Errorf("the urgent Site was reconciled %d times, want at least %d", got, rounds)
		}
	})
}

// Sites that have waited get the default priority back, so those that never did cannot starve them.
func TestReadyOwnersRunEquallyOften(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const readySites, waitingSites, rounds = 30, 100, 5
		const allSites = readySites + waitingSites
		busy := startBusyController(t, func(name string, elapsed time.Duration) (reconcile.Result, error) {
			if strings.HasPrefix(name, "waiting-") && elapsed < 10*time.Minute {
				return reconcile.Result{}, terminatingChildError()
			}
			return reconcile.Result{RequeueAfter: 30 * time.Second}, nil
		})
		for i := range readySites {
			busy.addSite(t, fmt.Sprint("ready-", i), defaultPriority)
		}
		for i := range waitingSites {
			busy.addSite(t, fmt.Sprint("waiting-", i), defaultPriority)
		}
		time.Sleep(40 * time.Minute) // all Sites are ready by then

		reconciles := busy.reconcilesDuring(rounds * allSites * time.Second)

		expect.Equal(t, "reconciled Sites", len(reconciles), allSites)
		for name, got := range reconciles {
			if got < rounds-1 || got > rounds+1 {
				t.Fatalf("%s was reconciled %d times, want about %d", name, got, rounds)
			}
		}
	})
}

// Polls that begin to fail keep their low priority, so their retries do not delay a new Site.
func TestNewObjectGoesBeforeFailingPolls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		busy := startBusyController(t, func(_ string, elapsed time.Duration) (reconcile.Result, error) {
			if elapsed < 10*time.Minute {
				return reconcile.Result{}, terminatingChildError()
			}
			return reconcile.Result{}, keeptest.ErrUnavailable
		})
		for i := range 100 {
			busy.addSite(t, fmt.Sprint("old-", i), defaultPriority)
		}
		time.Sleep(15 * time.Minute)

		// Start counting before the new Site is queued.
		counted := make(chan map[string]int)
		go func() { counted <- busy.reconcilesDuring(3 * time.Second) }()
		synctest.Wait()
		busy.addSite(t, "new", defaultPriority)

		if reconciles := <-counted; reconciles["new"] == 0 {
			t.Errorf("got the reconciles %v within 3s, want one of the new Site", reconciles)
		}
	})
}
