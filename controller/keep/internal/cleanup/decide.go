// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cleanup

// This file makes the decisions about finalizers, and sends no requests. Its example is a Database
// (the user) whose cleanup needs a Secret (the used object).

// An action is what to do about a finalizer.
type action int

const (
	actionKeep    action = iota // do nothing, because the finalizer is where it belongs
	actionStop                  // do nothing, and end the reconcile
	actionWait                  // do nothing until the used object is available
	actionAdd                   // add the finalizer
	actionMove                  // remove the finalizer from previously used objects, and then add it
	actionCleanUp               // call the cleanup, and then remove the finalizer
	actionSkip                  // log that the cleanup is skipped, and then remove the finalizer
	actionRemove                // remove the finalizer
)

// reconciledState is the input for deciding about the finalizer that keep.Finalizer puts on the
// reconciled object itself.
type reconciledState struct{ isTerminating, hasFinalizer bool }

func (s reconciledState) nextAction() action {
	switch {
	case s.isTerminating && s.hasFinalizer:
		return actionCleanUp
	case s.isTerminating:
		return actionStop
	case s.hasFinalizer:
		return actionKeep
	}
	return actionAdd
}

// usage describes whether a Database depends on a particular Secret, judging by the
// keep.FinalizerUsing calls that this process has seen. Finding the Database's finalizer on a Secret
// is no proof, because copies of the Secret carry it too.
type usage int

const (
	usageUnknown usage = iota // no reconcile has shown which object is used
	usesThis                  // the user has asked for this object
	usesOther                 // the user has asked only for other objects
)

// usedState is the input for deciding about the finalizer on the Secret that was passed to
// keep.FinalizerUsing. It applies while the Database is not terminating.
type usedState struct {
	exists, isTerminating bool
	hasUsedByFinalizer    bool // the Secret has the finalizer that names this Database
	hasSharedFinalizer    bool // it has the finalizer that its further users share
	usedHistory
}

// usedHistory is what was known about the Database before this call.
type usedHistory struct {
	lastReference usage // whether it last asked for this Secret
	sharing       usage // whether it relies on this Secret's shared finalizer
	hasNoPrevious bool  // it is known to have released all previous Secrets
}

func (s usedState) nextAction() action {
	// After a restart, a user may rely on the shared finalizer without this process knowing it.
	mayShare := s.hasSharedFinalizer && s.sharing != usesOther

	switch {
	case !s.exists, s.isTerminating && !s.hasUsedByFinalizer && !mayShare:
		return actionWait
	case !s.hasUsedByFinalizer && s.hasSharedFinalizer && s.sharing == usesThis && s.hasNoPrevious:
		return actionKeep
	case !s.hasUsedByFinalizer:
		return actionMove
	case s.lastReference == usesOther && !s.isTerminating:
		// The user has switched to a copy that already has the finalizer, so release the original.
		// A copy that is being deleted is excluded, because it may be about to lose the finalizer.
		return actionMove
	}
	return actionKeep
}

// cleanupState is the input for deciding about the cleanup of keep.FinalizerUsing, while the Database
// is terminating and still has its cleanup finalizer.
type cleanupState struct {
	hasSucceeded     bool // the cleanup has succeeded in an earlier reconcile
	usedExists       bool // there is a used object
	isEarlierMissing bool // the used object of an earlier call, which may be nested around this one, is missing
	isNeeded         bool // skipping the cleanup could leave something behind
}

func (s cleanupState) nextAction() action {
	switch {
	case s.hasSucceeded:
		return actionRemove
	case s.usedExists && !s.isEarlierMissing:
		return actionCleanUp
	case s.isNeeded:
		return actionWait
	}
	return actionSkip
}

// abandonedState is the input for keep.ReleaseAbandoned's decision about a terminating Secret that
// still has a used-by finalizer.
type abandonedState struct {
	userExists bool
	usage      usage
}

func (s abandonedState) nextAction() action {
	if !s.userExists || s.usage == usesOther {
		return actionRemove
	}
	return actionKeep
}
