// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

// This file finds lists whose order is unstable. A reconciler that builds a container's env from a
// Go map occasionally writes the same items in a different order, which restarts the pods.
//
// Explore runs the steps of a scenario once for each plan, and a plan usually injects one fault.
// The plan in this file disturbs no request. Instead, when the controllers have finished a step, it
// makes them reconcile each object many more times. No input has changed, so these extra reconciles
// have no reason to reorder a list.

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
)

// orderPlan is the plan that reports call "repeated reconciles".
var orderPlan = plan{fault: repeated, place: controllers}

const (
	// extraReconciles is how many times orderPlan reconciles each object after a step. Go iterates
	// over a map with two entries in the same order seven times out of eight. After 64 reconciles, the
	// chance of never having seen the other order is about 1 in 5,000.
	extraReconciles = 64

	// queuePollInterval is how often to check whether the work queues are empty.
	queuePollInterval = time.Millisecond

	// pauseBetweenRounds gives the reconcile that has emptied a queue some time to run.
	pauseBetweenRounds = 2 * time.Millisecond
)

// reorderedRule is the text that follows the name of a reordered list in a report.
// keepOnlyOrderProblem also uses it to tell a reordering from other kinds of change.
const reorderedRule = "has changed its order"

// checkOrder carries out orderPlan after a step; steps are numbered from 1. It returns a *problem
// if an extra reconcile changes the order of a list.
func (r *run) checkOrder(ctx context.Context, step int) error {
	// Don't mark the fault as injected until the last step. Once it is marked, any unexpected
	// difference in the objects ends the run, which would leave later steps unchecked.
	if step == len(r.scenario.Steps) {
		r.traffic.markFaultInjected(step)
	}

	before := contentsOf(r.listings[step])
	writes, err := r.runExtraReconciles(ctx)
	if err != nil {
		return err
	}

	// Check each write, because a later one may have restored the original order.
	for _, write := range writes {
		object, ok := write.objectWithoutStatus()
		if !ok {
			continue
		}
		if where, found := r.firstReorderedList(write.resource, before, object); found {
			return newOrderProblem(step, where)
		}
	}

	// The same writes can also show that a reconciler had stopped before its work was done.
	return r.hintAtUnfinished(ctx, step, writes)
}

// runExtraReconciles reconciles all objects repeatedly, and waits for the controllers to become
// idle. It returns the writes that have changed an object in that time.
func (r *run) runExtraReconciles(ctx context.Context) ([]request, error) {
	requestsBefore := r.traffic.count()

	mgr := r.process.manager.Load()
	mgr.reconcileRepeatedly(ctx, time.Now().Add(r.timing.patience))
	if _, err := r.pause(ctx); err != nil {
		return nil, err
	}

	return r.traffic.changesSince(requestsBefore), nil
}

// reconcileRepeatedly enqueues all objects that the controllers know, in extraReconciles rounds.
// It gives up if requests are still queued when ctx ends or the deadline has passed.
func (m *observedManager) reconcileRepeatedly(ctx context.Context, deadline time.Time) {
	// Ignore the error, because the caller reads the activity again and reports any error then.
	current, _ := m.activity(time.Time{})

	for range extraReconciles {
		m.enqueueAll(current.known)

		// A queue deduplicates its requests, so let it drain before the next round.
		for m.hasQueuedRequests() {
			if ctx.Err() != nil || time.Now().After(deadline) {
				return
			}
			time.Sleep(queuePollInterval)
		}
		time.Sleep(pauseBetweenRounds)
	}
}

// newOrderProblem returns the problem for a list that was reordered after the given step.
func newOrderProblem(step int, where place) *problem {
	const format = "after step %d, an extra reconcile reordered a list; if you build it from a Go map, sort it:\n%s"
	changes := []change{{place: where, broken: reorderedRule}}
	return &problem{text: fmt.Sprintf(format, step, list(changes)), changes: changes}
}

// keepOnlyOrderProblem filters the result of an orderPlan run, so that only a reordered list can
// fail the test. Any other problem may be an artifact of the many extra reconciles, which can
// exhaust a fake or a retry limit, so it is turned into errNotApplicable. Results that are not
// problems are returned unchanged.
func keepOnlyOrderProblem(err error) error {
	found, isProblem := errors.AsType[*problem](err)
	if !isProblem {
		return err
	}

	isReordering := func(c change) bool { return c.broken == reorderedRule }
	if slices.ContainsFunc(found.changes, isReordering) {
		return err
	}
	return errNotApplicable
}

// writeLimit returns how many writes a step may have before it counts as an endless loop. The limit
// is higher in orderPlan, where each extra reconcile may repeat the usual writes.
func (r *run) writeLimit() int {
	if r.plan == orderPlan {
		return extraReconciles * r.maxWrites
	}
	return r.maxWrites
}
