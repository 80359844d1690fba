// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package subject

import (
	"context"
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// A Baseline is the state of the sample, the object that the test passed in, at the start of a
// check. Later steps compare what they see against it.
type Baseline struct {
	Reaction
	LastingError string // see Observer.LastingError
}

// awaitSample waits until the operator has finished with the sample, and returns that state.
//
// It returns an error if the sample is gone or was never reconciled, because there is then nothing
// to check. If the sample is not ready or keeps failing, the check can still exercise part of the
// operator, so awaitSample only adds a warning to report.
func (o Observer) awaitSample(ctx context.Context, report *Report) (Baseline, error) {
	obj, err := o.Get(ctx, o.Object)
	if err != nil {
		return Baseline{}, err
	}
	if obj == nil || obj.GetDeletionTimestamp() != nil {
		return Baseline{}, fmt.Errorf("%s does not exist, or is being deleted: create it, and wait until it is ready", o.Object)
	}

	// The test has waited for this status, so it shows what readiness looks like for the kind.
	awaited := statusOf(obj)
	now, err := o.SettleOnSample(ctx, Snapshot{}, beforeCheck, awaited)
	if err != nil {
		return Baseline{}, err
	}
	if now.IsGone() {
		return Baseline{}, fmt.Errorf("%s was deleted as the check began: pass an object that stays", o.Object)
	}

	// Accept a reconcile by an earlier process too. If the test restarted the operator, a predicate
	// may keep the new process from reconciling a finished object.
	if !now.Reconciled && !now.ShowsEarlierReconcile() {
		return Baseline{}, fmt.Errorf("the operator has not reconciled %s: wait until it is ready", o.Object)
	}

	lastingError, err := o.LastingError(ctx, now.Snapshot)
	if err != nil {
		return Baseline{}, err
	}

	// If the object has since moved on to a successful phase, such as from Pending to Running, the
	// test just did not wait that long. Treat the new phase as the ready one.
	if now.Status().hasOnlySuccessfulPhase() {
		awaited.phase = now.Status().phase
	}
	switch {
	case !now.IsReady(awaited):
		report.Warnf("is not ready, so the check reaches only a part of the operator: %s", now.Status())
	case lastingError != "":
		report.Warnf("fails in each reconcile, so the check reaches only a part of the operator: %s", lastingError)
	}
	return Baseline{Reaction: now, LastingError: lastingError}, nil
}

// AwaitNew waits until the operator has finished with an object that the test has not waited for.
// Unlike Await, it accepts an object that the operator ignores.
func AwaitNew(ctx context.Context, target Target) (Reaction, error) {
	ready := Status{Conditions: []metav1.Condition{{Type: "Ready", Status: metav1.ConditionTrue}}}
	return newObserver(ctx, target).SettleOnSample(ctx, Snapshot{}, beforeCheck, ready)
}

// ShowsEarlierReconcile reports whether the object's managedFields suggest that it was reconciled
// at some point: either its status was written, or the operator set some other field. CRD defaults
// do not count, since they have no entry in managedFields.
func (s Snapshot) ShowsEarlierReconcile() bool {
	return slices.ContainsFunc(s.Obj.GetManagedFields(), func(entry metav1.ManagedFieldsEntry) bool {
		return entry.Subresource == "status" || s.Writes.Managers[entry.Manager]
	})
}

// fewFailures is how many failed reconciles are considered normal, since even a correct operator
// often runs into a conflict or two. It saves LastingError from waiting in the common case.
const fewFailures = 2

// LastingError returns the object's latest reconcile error if its reconciles keep failing, and
// otherwise "".
//
// This has to be inferred, because the log shows an object's failures but not its successes, and
// the metrics count successes only per controller. An error counts as lasting if the controller has
// no success for LongWait polls, and in addition either fails on this object again or has never
// succeeded at all.
func (o Observer) LastingError(ctx context.Context, before Snapshot) (string, error) {
	earlier := o.Failures()
	successes := before.Activity.SuccessesOf[earlier.Controller]
	hasNeverSucceeded := earlier.Count > 0 && successes == 0
	if !hasNeverSucceeded && earlier.Count <= fewFailures {
		return "", nil
	}

	hasSucceeded, err := o.awaitSuccess(ctx, before, earlier.Controller)
	if IsTolerable(err) {
		return "", nil // WaitTimeout is shorter than LongWait, which proves nothing
	}
	if err != nil || hasSucceeded {
		return "", err
	}

	latest := o.Failures()
	if hasNeverSucceeded || latest.Count > earlier.Count {
		return latest.Latest, nil
	}
	return "", nil
}

// awaitSuccess reports whether controller completes another successful reconcile within LongWait.
//
// Two polls in a row must show the success. The number of successes is computed as reconciles minus
// errors, and a scrape reads those counters one after the other. A reconcile that fails between the
// two reads therefore makes the number wrong for one poll.
func (o Observer) awaitSuccess(ctx context.Context, before Snapshot, controller string) (bool, error) {
	differs := func(now Snapshot) bool {
		return now.Activity.SuccessesOf[controller] != before.Activity.SuccessesOf[controller]
	}

	previous := before
	last, err := o.WaitAtMost(ctx, LongWait, "no reconcile has succeeded", func(now Snapshot) bool {
		isConfirmed := differs(previous) && differs(now)
		previous = now
		return isConfirmed
	})
	return differs(last), err
}
