// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package status

import (
	"context"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/internal/unfinished"
	"github.com/wherry-dev/wherry/controller/keep/internal/names"
	"github.com/wherry-dev/wherry/controller/keep/internal/outcome"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/reads"
)

// longestPoll caps the interval between polls. The interval grows with the age of the Reconciling
// condition, which is not reset when an object stops waiting for one thing and starts waiting for
// another. The cap is low so that the second wait is not polled too slowly.
const longestPoll = time.Minute

// withPoll schedules another reconcile of a waiting object, unless result already asks for an
// earlier one. The longer the object waits, the less often it is polled: the interval is a tenth of
// the time that the stored Reconciling condition has been true, clamped between outcome.DefaultPoll
// and longestPoll.
func withPoll(result reconcile.Result, stored []metav1.Condition) reconcile.Result {
	interval := outcome.DefaultPoll
	waiting := meta.FindStatusCondition(stored, names.Reconciling)
	if waiting != nil && waiting.Status == metav1.ConditionTrue {
		age := time.Since(waiting.LastTransitionTime.Time)
		interval = min(max(age/10, outcome.DefaultPoll), longestPoll)
	}
	polled := requeueWithin(result, interval)

	// Lower the priority only once the poll has slowed down. Otherwise, after a restart, a new
	// object's polls would queue behind all the existing objects.
	pollComesFirst := polled.RequeueAfter != result.RequeueAfter
	if interval > outcome.DefaultPoll && pollComesFirst && result.Priority == nil {
		polled.Priority = new(unfinished.SlowPoll)
	}
	return polled
}

// mayMissEnd reports whether owner could keep waiting because no event tells it to stop. wait is a
// Waiting error that may name the objects being waited for, such as a Deployment that is rolling
// out. The result is true if a change to one of them might not trigger a reconcile of owner.
func mayMissEnd(ctx context.Context, c client.Client, owner client.Object, wait error) bool {
	return slices.ContainsFunc(outcome.Awaited(wait), func(obj client.Object) bool {
		gvk, err := c.GroupVersionKindFor(obj)
		return err != nil || reads.MayMiss(ctx, gvk.GroupKind(), metav1.IsControlledBy(obj, owner))
	})
}

// requeueWithin adjusts result so that the next reconcile comes no later than limit.
func requeueWithin(result reconcile.Result, limit time.Duration) reconcile.Result {
	if !requeuesBefore(result, limit) {
		result.RequeueAfter = limit
	}
	return result
}

// requeuesBefore reports whether result asks for a reconcile before limit has passed.
func requeuesBefore(result reconcile.Result, limit time.Duration) bool {
	if result.RequeueAfter > 0 {
		return result.RequeueAfter < limit
	}
	return result.Requeue //nolint:staticcheck // reconcilers still return it
}

// requeueForWait decides when to reconcile obj again after the reconciler returned the Waiting
// error waitErr. Status does not pass that error on to the controller, so there is no retry, and
// obj must be polled unless an event will wake it. The function therefore adds a RequeueAfter to
// result in these cases:
//   - waitErr is waiting for a deletion.
//   - waitErr asks for its own interval, which is passed in poll (zero if there is none).
//   - The reconciler set no RequeueAfter, and either obj is being deleted or the controller might
//     miss a change to an object that obj is waiting for.
func requeueForWait(
	ctx context.Context, c client.Client, obj client.Object,
	result reconcile.Result, waitErr error, poll time.Duration, oldConditions []metav1.Condition,
) reconcile.Result {
	hasTimer := result.RequeueAfter > 0
	needsPoll := outcome.AwaitsDeletion(waitErr)
	if !needsPoll && !hasTimer {
		needsPoll = mayMissEnd(ctx, c, obj, waitErr)
	}

	if !hasTimer && obj.GetDeletionTimestamp() != nil {
		result = requeueWithin(result, outcome.DefaultPoll)
	}
	if poll > 0 {
		result = requeueWithin(result, poll)
	}
	if needsPoll {
		result = withPoll(result, oldConditions)
	}
	return result
}
