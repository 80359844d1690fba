// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package subject

import (
	"context"
	"fmt"
)

// A quietPeriod is the number of consecutive polls for which the operator must do nothing before a
// check considers its work finished. Being idle proves little by itself, because the operator may
// just be waiting for a pod. The period is therefore short only if the object's status is final,
// meaning ready or stalled for the latest spec.
type quietPeriod struct {
	ifFinal   int // the status is final, as defined by Status.IsFinal
	otherwise int
}

var (
	// beforeCheck applies at the start of a check. It gives an unready object plenty of time, because
	// giving up causes a warning.
	beforeCheck = quietPeriod{ifFinal: 1, otherwise: LongWait}

	// AfterRestart applies to a new operator process. It waits a little even if the status is final,
	// because the previous process wrote that status.
	AfterRestart = quietPeriod{ifFinal: ShortWait, otherwise: MediumWait}

	// UntilReconciled applies to a generated spec that may never become ready, such as one that names
	// a nonexistent Secret. It is short, because a long wait for each of those would add up to
	// minutes.
	UntilReconciled = quietPeriod{ifFinal: 0, otherwise: ShortWait}

	// UntilComplete applies to a spec that should become ready. It is longer, because the operator may
	// create some children only after the pods of others have started.
	UntilComplete = quietPeriod{ifFinal: 0, otherwise: MediumWait}
)

// polls returns the length of the period, given the object's current status. sample is the status
// of the test's original object, which shows what "ready" looks like for the kind.
func (q quietPeriod) polls(now Snapshot, sample Status) int {
	switch {
	case now.Status().IsFinal(sample):
		return q.ifFinal
	case now.IsReady(sample):
		// Without an observed generation, the readiness may be left over from the previous spec.
		return max(q.ifFinal, ShortWait)
	default:
		return q.otherwise
	}
}

// A Reaction is what the operator did during a Settle call.
type Reaction struct {
	Snapshot // from the end of the wait

	Reconciled  bool // at least one reconcile finished
	Failed      bool // at least one reconcile returned an error
	BecameQuiet bool // the operator did nothing for the whole quiet period
	NeverIdle   bool // the operator never became quiet, because it reconciled back to back

	// ReconciledAmongOthers is true if the operator worked through a queue shared with other objects
	// of the kind, and nothing suggests that it skipped this object.
	ReconciledAmongOthers bool
}

// Settle waits for the operator to finish reacting to a change, and reports what it did. The
// operator counts as finished once it has reconciled since the before snapshot and has then done
// nothing for the quiet period. If before is empty, any reconcile by the current process counts.
//
// That may never happen, because even a correct operator can ignore a change or reconcile
// continually. Settle therefore gives up without an error after LongWait polls, or as soon as it
// recognizes an endless loop. A timeout error normally means that a reconcile hangs.
func (o Observer) Settle(ctx context.Context, before Snapshot, quiet quietPeriod, sample Status) (Reaction, error) {
	work := newProgress(before, sample)
	after, err := o.WaitUntil(ctx, "the operator is still busy", func(now Snapshot) bool {
		work.add(now)
		return work.isQuietFor(quiet.polls(now, sample)) || o.onlyPollsOthers(work) || work.isFutile()
	})

	if IsTimeout(err) {
		if work.reconciles() > manyReconciles {
			err = nil // not a hang, but a loop that slowed down the polls
		} else if after.Activity.Busy {
			err = fmt.Errorf("%w\n%s", err, BusyAdvice)
		}
	}

	return o.reactionOf(work, after, quiet), err
}

// reactionOf summarizes a wait that has ended with the snapshot after.
func (o Observer) reactionOf(work *progress, after Snapshot, quiet quietPeriod) Reaction {
	// If the operator normally reports observedGeneration but has not caught up, it probably skipped
	// the object. That does not follow after an error, since a failed reconcile may not write the
	// status.
	looksIgnored := work.sample.IsCurrent() && !after.Status().IsCurrent() && !work.hasFailed()
	isQuiet := work.isQuietFor(quiet.polls(after, work.sample))

	return Reaction{
		Snapshot:              after,
		Reconciled:            work.reconciles() != 0,
		Failed:                work.hasFailed(),
		BecameQuiet:           isQuiet,
		NeverIdle:             !isQuiet && work.isNeverIdle(),
		ReconciledAmongOthers: o.coversWholeQueue(work.reconciles()) && !looksIgnored,
	}
}

// onlyPollsOthers reports whether the operator has finished with the object and is busy only with
// others. An operator that polls many objects is never quiet, so Settle needs a different sign: the
// object's status is final, and the operator has since worked through its whole queue without
// changing a child.
func (o Observer) onlyPollsOthers(work *progress) bool {
	reconcilesSinceDone := min(work.reconcilesSinceFinal, work.reconcilesSinceWrite)
	return work.isNeverIdle() && o.coversWholeQueue(reconcilesSinceDone)
}

// coversWholeQueue reports whether the given number of reconciles is enough to reach every object
// of the kind. It is false if there are no other objects. The margin allows for objects that are
// reconciled twice, and keeps a short burst of work from looking like polling.
func (o Observer) coversWholeQueue(reconciles int) bool {
	const margin = 15
	return o.OtherObjects > 0 && reconciles > o.OtherObjects+margin
}

// SettleOnSample is like Settle, but for an object that has its original spec. If it times out
// while the operator is busy, no generated spec can be at fault, so the error wraps ErrNeverIdle.
func (o Observer) SettleOnSample(ctx context.Context, before Snapshot, quiet quietPeriod, sample Status) (Reaction, error) {
	after, err := o.Settle(ctx, before, quiet, sample)
	if IsTimeout(err) && after.Activity.Busy {
		return after, fmt.Errorf("%w: %w", ErrNeverIdle, err)
	}
	return after, err
}
