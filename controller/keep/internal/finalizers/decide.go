// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package finalizers

// Action is what to do about a finalizer.
type Action int

const (
	Keep    Action = iota // nothing: the finalizer is where it belongs
	Stop                  // nothing, and the reconcile ends
	Wait                  // nothing, until there is an object to use
	Add                   // store the finalizer
	Move                  // remove it from the objects that were used earlier, and then Add
	CleanUp               // call the clean-up, and then Remove
	Remove                // remove the finalizer
)

// Own is the state of an object whose reconciler calls Finalizer.
type Own struct{ Deleting, HasFinalizer bool }

// OnReconcile decides about the object's own finalizer.
func (o Own) OnReconcile() Action {
	switch {
	case o.Deleting && o.HasFinalizer:
		return CleanUp
	case o.Deleting:
		return Stop
	case o.HasFinalizer:
		return Keep
	}
	return Add
}

// Use is what this process knows about an object and a user. The finalizer does not tell, because a copy of the object has it too.
type Use int

const (
	Unknown   Use = iota // no reconcile has told
	UsesThis             // the user has asked for this object
	UsesOther            // the user has asked only for others
)

// Used is the state of the object that a user asks for. The user is not being deleted.
type Used struct {
	Exists, Deleting, HasFinalizer bool
	Earlier                        Use // before this call
}

// OnReconcile decides about the user's finalizer on the object.
func (u Used) OnReconcile() Action {
	switch {
	case !u.Exists, u.Deleting && !u.HasFinalizer:
		return Wait
	case !u.HasFinalizer:
		return Move
	case u.Earlier == UsesOther && !u.Deleting: // a deleted copy may be about to lose the finalizer, so the original keeps it
		return Move
	}
	return Keep
}

// Deleted is the state of an object that is being deleted, and has the finalizer of a user.
type Deleted struct {
	UserExists bool
	Use        Use
}

// OnRelease decides whether the finalizer is abandoned.
func (d Deleted) OnRelease() Action {
	if !d.UserExists || d.Use == UsesOther {
		return Remove
	}
	return Keep
}
