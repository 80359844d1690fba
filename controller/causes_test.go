// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/wherry-dev/wherry/controller/priorityqueue"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/internal/manager/debugpage"
)

// seenCauses is a result of CausesFromContext.
type seenCauses struct {
	Causes []priorityqueue.Cause
	Missed int
}

// reconcileAfterEdits reconciles a pod several times in a row, and then edits 20 of its labels one
// by one while a reconcile is running. It returns what the next reconcile sees, and what the debug
// page has recorded.
func reconcileAfterEdits(t *testing.T, earlierRuns int, withPage bool) (seen seenCauses, recorded debugpage.Controller) {
	synctest.Test(t, func(t *testing.T) {
		src, informer := pods(t)
		informer.Synced()
		const runTime = 100 * time.Millisecond
		c := unmanaged(t, uniqueName("causes"), reconcile.Func(func(ctx context.Context, _ reconcile.Request) (reconcile.Result, error) {
			seen.Causes, seen.Missed = CausesFromContext(ctx)
			time.Sleep(runTime)
			return reconcile.Result{}, nil
		}))
		expect.ErrorIs(t, "Watch", c.Watch(src), nil)
		end := begin(t, c)
		if withPage {
			c.history.RecordAll() // as a page does; a real one would show all later tests' controllers too
		}

		current, edits := pod("p"), 0
		current.Labels = map[string]string{"app": "web"}
		edit := func() {
			edits++
			next := current.DeepCopy()
			next.ResourceVersion, next.Labels[fmt.Sprint("label", edits)] = fmt.Sprint(1+edits), "set"
			informer.Update(current, next)
			current = next
			synctest.Wait()
		}
		for range earlierRuns {
			time.Sleep(2 * runTime)
			edit()
		}
		for range 20 {
			edit()
		}
		informer.Delete(current)
		time.Sleep(3 * runTime)
		synctest.Wait()

		recorded = c.history.State()
		expect.ErrorIs(t, "Start", end(), nil)
	})
	return seen, recorded
}

// Neither the debug page nor the search for loops changes what a reconciler sees.
func TestCausesDoNotDependOnDebugging(t *testing.T) {
	const source = "kind source: *v1.Pod"
	key := request("p").NamespacedName
	want := seenCauses{Causes: []priorityqueue.Cause{
		{Source: source, Event: priorityqueue.Updated, Object: key, Count: 20},
		{Source: source, Event: priorityqueue.Deleted, Object: key, Count: 1},
	}}
	tests := map[string]struct {
		earlierRuns int
		withPage    bool
	}{
		"without the page":                 {earlierRuns: 1},
		"with the page":                    {earlierRuns: 1, withPage: true},
		"frequent runs":                    {earlierRuns: 8},
		"frequent runs, and with the page": {earlierRuns: 8, withPage: true},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			seen, _ := reconcileAfterEdits(t, tc.earlierRuns, tc.withPage)

			expect.Equal(t, "causes", seen, want)
		})
	}
}

// The page still tells apart the causes that a reconciler sees as one.
func TestPageHasMoreCausesThanTheReconciler(t *testing.T) {
	const withPage = true
	_, recorded := reconcileAfterEdits(t, 1, withPage)

	runs := recorded.Objects[0].Runs
	events := map[string]int{}
	for _, cause := range runs[len(runs)-1].Causes {
		events[cause.Event] += cause.Count
	}
	expect.Equal(t, "events", events, map[string]int{"updated": 15, "deleted": 1, "others": 5})
	expect.Equal(t, "fields of the first cause", runs[len(runs)-1].Causes[0].Fields, []string{"metadata.labels.label2"})
}
