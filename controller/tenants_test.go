// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// These tests cover operators that serve many tenants: namespaces share the queue fairly, and
// namespaces and controllers that go away leave nothing behind.

package controller

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/manager/metrics"
)

// unwatchedNamespaceError imitates the cache's error for a read in a namespace that it does not
// watch.
type unwatchedNamespaceError string

func (unwatchedNamespaceError) Error() string                { return "unknown namespace" }
func (e unwatchedNamespaceError) UnwatchedNamespace() string { return string(e) }

// A key whose own namespace is not watched is dropped without an error or a retry. The same error
// about another namespace is an ordinary failure.
func TestKeyOfUnwatchedNamespaceIsForgotten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const ordinaryFailures = 2
		var reconciles atomic.Int32
		reconciler := func(_ context.Context, req reconcile.Request) (reconcile.Result, error) {
			if reconciles.Add(1) <= ordinaryFailures {
				return reconcile.Result{}, unwatchedNamespaceError("another")
			}
			return reconcile.Result{}, fmt.Errorf("read: %w", unwatchedNamespaceError(req.Namespace))
		}
		c := startController(t, uniqueName("unwatched"), reconciler)
		c.history.RecordAll()

		c.queue.Add(request("p"))
		time.Sleep(time.Hour) // enough for any retry

		expect.Equal(t, "reconciles", reconciles.Load(), ordinaryFailures+1)
		expect.Equal(t, "logged errors", len(c.lines.with("Reconciler error")), ordinaryFailures)
		expect.Equal(t, "failures in the rate limiter", c.queue.NumRequeues(request("p")), 0)
		expect.Equal(t, "objects in the history", len(c.history.State().Objects), 0)
	})
}

// The metrics of an unmanaged controller exist only while a controller of that name is running.
func TestEndedControllerLeavesNoSeries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		name := uniqueName("ended")
		labelsWithName := func() int {
			synctest.Wait()
			families, err := metrics.Registry.Gather()
			must(t, err)
			return strings.Count(fmt.Sprint(families), strconv.Quote(name))
		}
		// A negative RequeueAfter also creates a series of wherry_contained_faults_total.
		reconciler := returning(reconcile.Result{RequeueAfter: -1}, nil)
		first := startController(t, name, reconciler)
		second := startController(t, name, reconciler)
		first.queue.Add(request("p"))
		whileRunning := labelsWithName()
		if whileRunning == 0 {
			t.Error("no metric has the name of the running controllers as a label")
		}

		second.stop()
		expect.Equal(t, "labels while one controller still runs", labelsWithName(), whileRunning)

		first.stop()
		expect.Equal(t, "labels after both have stopped", labelsWithName(), 0)

		go func() { _ = first.Start(t.Context()) }() // runs until the test ends
		synctest.Wait()
		first.queue.Add(request("p"))
		expect.Equal(t, "labels after a restart", labelsWithName(), whileRunning)
	})
}

func TestFairByNeedsDefaultQueue(t *testing.T) {
	options := Options{Reconciler: nop, FairBy: ByNamespace, UsePriorityQueue: new(false)}

	_, err := NewUnmanaged("unfair", options)

	expect.Contains(t, "error", fmt.Sprint(err), "FairBy needs")
}

// With FairBy, a key does not wait for all earlier keys of another namespace.
func TestNamespacesTakeTurns(t *testing.T) {
	key := func(namespace, name string) reconcile.Request {
		return reconcile.Request{NamespacedName: types.NamespacedName{Namespace: namespace, Name: name}}
	}
	c := unmanaged(t, uniqueName("fair"), nop, func(o *Options) { o.FairBy = ByNamespace })
	run := c.beginRun(t.Context()) // creates the queue, but starts no workers
	defer c.endRun(run)
	run.queue.Add(key("a", "1"))
	run.queue.Add(key("a", "2"))
	run.queue.Add(key("b", "3"))

	first, _ := run.queue.Get()
	second, _ := run.queue.Get()

	expect.Equal(t, "first key", first, key("a", "1"))
	expect.Equal(t, "second key", second, key("b", "3"))
}
