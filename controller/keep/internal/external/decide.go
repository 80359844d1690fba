// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package external

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// ReasonSent is the reason of a creation that is on its way. Any other reason of an Unknown condition is that of a Stalled error.
const ReasonSent = "Sent"

// State is what the condition says about the external resource.
type State int

const (
	None       State = iota // there is no condition
	Sent                    // Unknown: a creation is on its way
	Rejected                // Unknown: the same, but its error needs a person
	Overdue                 // Unknown for longer than CreateWait
	New                     // True, but a lookup may still miss the resource
	Seen                    // True for longer than CreateWait
	Deleted                 // False: a deletion has been sent
	NotDeleted              // False with a message: each deletion so far has failed
)

// StateOf reads a condition, which may be nil.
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

// EndOfWait returns the time from which an empty lookup is believed.
func EndOfWait(condition *metav1.Condition, createWait time.Duration) time.Time {
	return condition.LastTransitionTime.Add(createWait).Add(time.Second) // a stored time is rounded down to a second
}

func (s State) isOnItsWay() bool  { return s == Sent || s == Rejected }
func (s State) mayBeHidden() bool { return s.isOnItsWay() || s == New }

// Lookup is the result of Find.
type Lookup int

const (
	Found   Lookup = iota // the provider shows the resource
	Missing               // it does not
	Failed                // an error that a retry may cure
	Refused               // an error that needs a person
)

// Action is what to do after a lookup.
type Action int

const (
	Done     Action = iota // nothing
	Fail                   // return the error of the lookup
	Confirm                // set the condition to True
	Wait                   // wait for the creation
	Stall                  // the same, with the error of the creation
	Lost                   // report that the resource has vanished
	Forbid                 // report that nothing is created during a deletion
	Create                 // set the condition to Unknown, and create the resource
	Delete                 // set the condition to False, and delete the resource
	Skip                   // log that the clean-up is skipped
	WriteOff               // log that nothing was deleted, and set the condition to False
)

// Case is all that a decision depends on.
type Case struct {
	State            State
	Lookup           Lookup
	Recreate, Retain bool
	Deleting         bool // the object is being deleted
}

// OnEnsure decides for Ensure.
func (c Case) OnEnsure() Action {
	switch {
	case c.Lookup == Failed || c.Lookup == Refused:
		return Fail
	case c.Lookup == Found && (c.State == None || c.State == Overdue || c.State == NotDeleted || c.State.isOnItsWay()):
		return Confirm
	case c.Lookup == Found: // a resource whose deletion was accepted may still go, and is not lost then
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

// DeleteNeedsLookup reports whether OnDelete depends on Lookup. If not, it is Done.
func (c Case) DeleteNeedsLookup() bool { return !c.Retain || c.State.isOnItsWay() }

// OnDelete decides for Delete.
func (c Case) OnDelete() Action {
	switch {
	case !c.DeleteNeedsLookup(), c.Lookup == Found && c.Retain:
		return Done
	case c.Lookup == Found:
		return Delete
	case c.Lookup == Refused && c.State == None:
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
