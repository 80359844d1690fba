// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package external

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// ReasonSent is the condition's reason while a creation is pending. If the creation fails with a
// Stalled error, the condition stays Unknown but takes that error's reason instead.
const ReasonSent = "Sent"

// State is what is known about an external resource, such as a cloud database, from earlier
// reconciles. keep.External records it in a status condition, and the comment on each value starts
// with that condition's status. CreateWait is the longest that a new resource can take to appear in
// lookups.
type State int

const (
	None       State = iota // there is no condition
	Sent                    // Unknown: a creation is pending
	Rejected                // Unknown: like Sent, but with an error that a person must fix
	Overdue                 // Unknown: the creation was sent more than CreateWait ago
	New                     // True: found so recently that a lookup may still miss it
	Seen                    // True: first found more than CreateWait ago
	Deleted                 // False: a deletion has been sent
	NotDeleted              // False with a message: each deletion so far has failed
)

// StateOf returns the state that condition records. condition may be nil.
func StateOf(condition *metav1.Condition, createWait time.Duration, now time.Time) State {
	if condition == nil {
		return None
	}

	isRecent := now.Before(EndOfWait(condition, createWait))
	switch {
	case condition.Status == metav1.ConditionFalse && condition.Message != "":
		return NotDeleted
	case condition.Status == metav1.ConditionFalse:
		return Deleted
	case condition.Status == metav1.ConditionTrue && isRecent:
		return New
	case condition.Status == metav1.ConditionTrue:
		return Seen
	case !isRecent:
		return Overdue
	case condition.Reason == ReasonSent:
		return Sent
	}
	return Rejected
}

// EndOfWait returns the time after which a lookup that finds nothing is taken to mean that the
// resource does not exist.
func EndOfWait(condition *metav1.Condition, createWait time.Duration) time.Time {
	// Add a second, because a stored time is rounded down to whole seconds.
	return condition.LastTransitionTime.Add(createWait).Add(time.Second)
}

// isPending reports whether a creation has been sent, and may still take effect.
func (s State) isPending() bool { return s == Sent || s == Rejected }

// mayBeHidden reports whether the resource may exist even though a lookup does not find it.
func (s State) mayBeHidden() bool { return s.isPending() || s == New }

// Lookup classifies the result of keep.External's Find function.
type Lookup int

const (
	Found   Lookup = iota // the provider shows the resource
	Missing               // the provider does not show the resource
	Failed                // an error that a retry may fix
	Refused               // an error that a person must fix
)

// Action is what to do after a lookup.
type Action int

const (
	Done     Action = iota // do nothing
	Fail                   // return the error of the lookup
	Confirm                // set the condition to True
	Wait                   // wait for the creation
	Stall                  // wait, and report the creation's error as Stalled
	Lost                   // report that the resource has vanished
	Forbid                 // report that nothing is created during a deletion
	Create                 // set the condition to Unknown, and create the resource
	Delete                 // set the condition to False, and delete the resource
	Skip                   // log that the clean-up is skipped
	WriteOff               // log that nothing was deleted, and set the condition to False
)

// A Case holds everything that determines the next Action: the recorded state, the result of the
// latest lookup, and the options.
type Case struct {
	State            State
	Lookup           Lookup
	Recreate, Retain bool // the options of keep.External
	Deleting         bool // the Kubernetes object is being deleted
}

// needsConfirmation reports whether the condition must become True if a lookup finds the resource.
func (s State) needsConfirmation() bool {
	return s == None || s == Overdue || s == NotDeleted || s.isPending()
}

// OnEnsure returns the action for keep.External.Ensure.
func (c Case) OnEnsure() Action {
	switch {
	case c.Lookup == Failed || c.Lookup == Refused:
		return Fail
	case c.Lookup == Found && c.State.needsConfirmation():
		return Confirm
	case c.Lookup == Found:
		// Deliberately leave the Deleted state unchanged. The provider may still complete the deletion
		// that it accepted, and if the condition were True by then, the resource could be reported as
		// Lost.
		return Done
	case c.State == Rejected:
		return Stall
	case c.State.mayBeHidden():
		return Wait
	case c.State == Seen && !c.Recreate:
		return Lost
	case c.Deleting:
		return Forbid
	}
	return Create
}

// DeleteNeedsLookup reports whether the caller must look up the resource before calling OnDelete.
// The lookup is unnecessary for a retained resource with no pending creation, for which the action
// is always Done.
func (c Case) DeleteNeedsLookup() bool { return !c.Retain || c.State.isPending() }

// OnDelete returns the action for keep.External.Delete.
func (c Case) OnDelete() Action {
	switch {
	case !c.DeleteNeedsLookup(), c.Lookup == Found && c.Retain:
		return Done
	case c.Lookup == Found:
		return Delete
	case c.Lookup == Refused && c.State == None:
		// No creation is on record, so an error such as a wrong token does not block the deletion.
		return Skip
	case c.Lookup != Missing:
		return Fail
	case c.State.mayBeHidden():
		return Wait
	case c.State == None || c.State == Deleted || c.State == NotDeleted:
		return Done
	}
	return WriteOff
}
