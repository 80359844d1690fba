// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"fmt"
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
	"github.com/wherry-dev/wherry/controller/priorityqueue"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/controller/source"
	"github.com/wherry-dev/wherry/internal/expect"
)

// busyController has one worker, and takes a second for each reconcile. It watches nothing, so only
// the test and the results put keys into its queue.
type busyController struct {
	client client.Client
	queue  priorityqueue.PriorityQueue[reconcile.Request]

	mu   sync.Mutex
	runs map[string]int
}

// startBusyController runs until the test ends. work gets the name of a Site and the time since the
// start. It must be called in a synctest bubble.
func startBusyController(t *testing.T, work func(string, time.Duration) (reconcile.Result, error)) *busyController {
	start := time.Now()
	b := &busyController{
		client: fake.NewClientBuilder().WithScheme(newScheme()).WithStatusSubresource(&Site{}).Build(),
		runs:   map[string]int{},
	}
	reconciler := reconcile.Func(func(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
		b.mu.Lock()
		b.runs[req.Name]++
		b.mu.Unlock()

		var site Site
		if err := b.client.Get(ctx, req.NamespacedName, &site); err != nil {
			return reconcile.Result{}, err
		}
		time.Sleep(time.Second)
		return keep.Status(ctx, b.client, &site, func(context.Context, *Site) (reconcile.Result, error) {
			return work(req.Name, time.Since(start))
		})
	})

	c, err := controller.NewUnmanaged("busy", controller.Options{
		Reconciler:         reconciler,
		Logger:             logr.Discard().WithName("quiet"),
		SkipNameValidation: new(true),
	})
	must(t, err)
	must(t, c.Watch(source.Func(func(_ context.Context, q workqueue.TypedRateLimitingInterface[reconcile.Request]) error {
		b.queue = q.(priorityqueue.PriorityQueue[reconcile.Request])
		return nil
	})))

	ended := make(chan error, 1)
	go func() { ended <- c.Start(t.Context()) }()
	t.Cleanup(func() { must(t, <-ended) })
	synctest.Wait()
	return b
}

// create creates a Site, and queues it as a handler would.
func (b *busyController) create(t *testing.T, name string, priority int) {
	site := &Site{ObjectMeta: named(name)}
	must(t, b.client.Create(t.Context(), site))

	key := reconcile.Request{NamespacedName: client.ObjectKeyFromObject(site)}
	b.queue.AddWithOpts(priorityqueue.AddOpts{Priority: &priority}, key)
}

// runsWithin lets some time pass, and returns how often each Site was reconciled meanwhile.
func (b *busyController) runsWithin(d time.Duration) map[string]int {
	b.mu.Lock()
	clear(b.runs)
	b.mu.Unlock()

	time.Sleep(d)

	b.mu.Lock()
	defer b.mu.Unlock()
	runs := b.runs
	b.runs = map[string]int{}
	return runs
}

func TestOwnerKeepsItsPriorityAfterALongWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := startBusyController(t, func(name string, elapsed time.Duration) (reconcile.Result, error) {
			switch {
			case name != "urgent":
				return reconcile.Result{}, nil
			case elapsed < 3*time.Minute:
				return reconcile.Result{}, waitForDeletedChild()
			}
			return reconcile.Result{RequeueAfter: 30 * time.Second}, nil
		})
		b.create(t, "urgent", 100)
		time.Sleep(5 * time.Minute)

		for i := range 600 {
			b.create(t, fmt.Sprint("new-", i), 0)
		}

		// Each round has the delay, the reconcile, and at most two reconciles of others.
		if got, want := b.runsWithin(10 * 33 * time.Second)["urgent"], 10; got < want {
			t.Errorf("the urgent owner has run %d times, want at least %d", got, want)
		}
	})
}

func TestReadyOwnersRunEquallyOften(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := startBusyController(t, func(name string, elapsed time.Duration) (reconcile.Result, error) {
			if name >= "030" && elapsed < 10*time.Minute {
				return reconcile.Result{}, waitForDeletedChild()
			}
			return reconcile.Result{RequeueAfter: 30 * time.Second}, nil
		})
		const owners, rounds = 130, 5
		for i := range owners {
			b.create(t, fmt.Sprintf("%03d", i), 0)
		}
		time.Sleep(40 * time.Minute)

		runs := b.runsWithin(rounds * owners * time.Second)

		expect.Equal(t, "owners that have run", len(runs), owners)
		for name, got := range runs {
			if got < rounds-1 || got > rounds+1 {
				t.Fatalf("owner %s has run %d times, want about %d", name, got, rounds)
			}
		}
	})
}

func TestNewObjectGoesBeforeFailingPolls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := startBusyController(t, func(_ string, elapsed time.Duration) (reconcile.Result, error) {
			if elapsed < 10*time.Minute {
				return reconcile.Result{}, waitForDeletedChild()
			}
			return reconcile.Result{}, errUnavailable
		})
		for i := range 100 {
			b.create(t, fmt.Sprint("old-", i), 0)
		}
		time.Sleep(15 * time.Minute)

		runs := make(chan map[string]int)
		go func() { runs <- b.runsWithin(3 * time.Second) }()
		synctest.Wait()
		b.create(t, "new", 0)

		if got := (<-runs)["new"]; got == 0 {
			t.Error("the new object has not run within three reconciles")
		}
	})
}
