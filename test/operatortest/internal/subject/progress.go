// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package subject

const (
	// manyReconciles helps to interpret a timeout. If more reconciles than this finished during the
	// wait, the operator is assumed to be looping. Otherwise its reconciles are assumed to hang.
	manyReconciles = 30

	// An operator is in a loop of slow reconciles if it stays busy for loopPolls, about 20 seconds,
	// and finishes loopReconciles in that time without changing a child. An ordinary change causes
	// only two or three such reconciles in a row, because the queue merges events that arrive in
	// between.
	loopPolls      = 400
	loopReconciles = 5

	// busyShare is the fraction of polls above which an operator counts as constantly busy. It is less
	// than 1, because a poll can land in the short backoff between two failed reconciles.
	busyShare = 0.75
)

// progress accumulates the polls of one Settle call, which waits for the operator to finish
// reacting to a change. From them, it tells whether the operator has finished, is still working, or
// will never be idle. It sends no requests itself.
type progress struct {
	first, last Snapshot
	sample      Status // shows what a final status looks like for the kind

	polls     int // all so far
	busyPolls int // those at which the operator was busy

	busyPollsOf map[string]int // busyPolls for each controller's name

	// pollsInSameReconcile counts the polls at which the operator was busy and no reconcile had ended
	// since the previous poll. They do not count towards the LongWait limit, so that a slow reconcile
	// can use the whole WaitTimeout.
	pollsInSameReconcile int

	// quietPolls is the number of polls since the operator last did something.
	quietPolls int

	// These are reset whenever the operator changes a child.
	pollsSinceWrite      int
	reconcilesSinceWrite int

	// reconcilesSinceFinal counts the reconciles since the object's status became final, that is,
	// ready or stalled for the latest spec. It is zero while the status is not final.
	reconcilesSinceFinal int
}

func newProgress(before Snapshot, sample Status) *progress {
	return &progress{first: before, last: before, sample: sample, busyPollsOf: map[string]int{}}
}

// add records the next poll.
func (p *progress) add(now Snapshot) {
	isBusy := now.Activity.Busy
	endedReconciles := now.Activity.Reconciles - p.last.Activity.Reconciles
	hasSucceeded := now.Activity.Successes != p.last.Activity.Successes
	hasWritten := now.Writes.Changes != p.last.Writes.Changes
	p.last = now

	p.polls++
	if isBusy {
		p.busyPolls++
	}
	for controller := range now.Activity.BusyOf {
		p.busyPollsOf[controller]++
	}
	if isBusy && endedReconciles == 0 {
		p.pollsInSameReconcile++
	}

	if hasWritten {
		p.pollsSinceWrite, p.reconcilesSinceWrite = 0, 0
	} else {
		p.pollsSinceWrite++
		p.reconcilesSinceWrite += endedReconciles
	}

	if now.Status().IsFinal(p.sample) {
		p.reconcilesSinceFinal += endedReconciles
	} else {
		p.reconcilesSinceFinal = 0
	}

	// Restart the count of quiet polls whenever the operator does something. Failed reconciles are
	// deliberately ignored, or a spec that always fails would keep the check waiting through all its
	// retries.
	if p.reconciles() == 0 || isBusy || hasSucceeded || hasWritten {
		p.quietPolls = 0
	} else {
		p.quietPolls++
	}
}

// reconciles returns how many reconciles have ended since the wait began.
func (p *progress) reconciles() int {
	return p.last.Activity.Reconciles - p.first.Activity.Reconciles
}

// hasFailed reports whether a reconcile has returned an error since the wait began.
func (p *progress) hasFailed() bool {
	return p.reconciles() > p.last.Activity.Successes-p.first.Activity.Successes
}

// isQuietFor reports whether the operator has reconciled and then stayed idle for the given number
// of polls.
func (p *progress) isQuietFor(polls int) bool {
	return p.reconciles() != 0 && !p.last.Activity.Busy && p.quietPolls >= polls
}

// isMostlyBusy reports whether the operator was busy at more than busyShare of the polls.
func (p *progress) isMostlyBusy() bool {
	return float64(p.busyPolls) > busyShare*float64(p.polls)
}

// hasRestingController reports whether one of the operator's controllers reconciled successfully
// during the wait and was not mostly busy. If so, the object's own controller may well have
// finished, while another controller keeps the operator busy, for example by probing something.
func (p *progress) hasRestingController() bool {
	for controller, successes := range p.last.Activity.SuccessesOf {
		isMostlyBusy := float64(p.busyPollsOf[controller]) > busyShare*float64(p.polls)
		if successes != p.first.Activity.SuccessesOf[controller] && !isMostlyBusy {
			return true
		}
	}
	return false
}

// isNeverIdle reports whether the object's controller seems to be constantly busy.
func (p *progress) isNeverIdle() bool {
	return p.isMostlyBusy() && !p.hasRestingController()
}

// isFutile reports whether to give up waiting, because the operator is unlikely to become idle.
func (p *progress) isFutile() bool {
	if p.polls-p.pollsInSameReconcile >= LongWait {
		return true
	}

	// Detect slow loops early. If every reconcile spends five seconds dialing a pod, reaching LongWait
	// would take eight minutes.
	return p.isMostlyBusy() && p.pollsSinceWrite >= loopPolls && p.reconcilesSinceWrite >= loopReconciles
}
