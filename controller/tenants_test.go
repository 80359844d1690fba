// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/manager/metrics"
)

type leftError string

func (leftError) Error() string                { return "unknown namespace" }
func (e leftError) UnwatchedNamespace() string { return string(e) }

func TestKeyOfUnwatchedNamespaceIsForgotten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var runs atomic.Int32
		b := startController(t, uniqueName("left"), func(context.Context, reconcile.Request) (reconcile.Result, error) {
			if runs.Add(1) <= 2 {
				return reconcile.Result{}, leftError("another")
			}
			return reconcile.Result{}, fmt.Errorf("read: %w", leftError("a"))
		})
		b.history.RecordAll()
		b.queue.Add(request("p"))
		time.Sleep(time.Hour) // virtual time
		got := fmt.Sprint(runs.Load(), len(b.lines.with("Reconciler error")), b.queue.NumRequeues(request("p")), len(b.history.State().Objects))
		if want := "3 2 0 0"; got != want {
			t.Errorf("runs, logged errors, failures and records are %s, want %s", got, want)
		}
	})
}

func TestFairByNeedsDefaultQueue(t *testing.T) {
	_, err := NewUnmanaged("unfair", Options{Reconciler: reconcile.Func(faulty), FairBy: ByNamespace, UsePriorityQueue: new(false)})
	if err == nil || !strings.Contains(err.Error(), "FairBy needs") {
		t.Errorf("got %v", err)
	}
}

// faulty also counts in wherry_contained_faults_total.
func faulty(context.Context, reconcile.Request) (reconcile.Result, error) {
	return reconcile.Result{RequeueAfter: -1}, nil
}

func TestEndedControllerLeavesNoSeries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		name := uniqueName("ended")
		series := func() int {
			synctest.Wait()
			families, err := metrics.Registry.Gather()
			if err != nil {
				t.Fatal(err)
			}
			return strings.Count(fmt.Sprint(families), `"`+name+`"`)
		}
		one, twin := startController(t, name, faulty), startController(t, name, faulty)
		one.queue.Add(request("p"))
		all := series()
		if twin.stop(); series() != all || all == 0 {
			t.Errorf("%d of %d labels are left while a controller of that name runs", series(), all)
		}
		if one.stop(); series() != 0 {
			t.Errorf("%d labels are left", series())
		}
		go func() { _ = one.Start(t.Context()) }()
		synctest.Wait()
		if one.queue.Add(request("p")); series() != all {
			t.Errorf("%d of %d labels are back after a restart", series(), all)
		}
	})
}

func TestNamespacesTakeTurns(t *testing.T) {
	c := unmanaged(t, uniqueName("fair"), nop, func(o *Options) { o.FairBy = ByNamespace })
	r := c.beginRun(t.Context())
	defer c.endRun(r)
	other := reconcile.Request{NamespacedName: types.NamespacedName{Namespace: "b", Name: "3"}}
	for _, req := range []reconcile.Request{request("1"), request("2"), other} {
		r.queue.Add(req)
	}
	r.queue.Get()
	got, _ := r.queue.Get()
	if got != other {
		t.Errorf("the second key is %s, want %s", got, other)
	}
}
