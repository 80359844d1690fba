// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package controller runs reconcilers. A controller starts event sources,
// keeps the keys of changed objects in a queue, and passes each key to the
// reconciler until the reconciler succeeds. Two workers never reconcile the
// same key at the same time.
//
// Most programs create controllers with package builder. New and NewTyped
// create a controller and add it to a manager; a controller made by
// NewUnmanaged or NewTypedUnmanaged is started by the caller.
//
// # Retries
//
// After each reconcile, the first matching row of this table decides whether
// and when the key is reconciled again (see the outcomes in outcome.go):
//
//	row            condition                                result label   next reconcile
//	stopped        the controller is stopping and the       stopped        none
//	               reconcile was cancelled
//	unwatched      the key's namespace has left the         stopped        none
//	               cache's NamespaceSelector
//	panic          the reconciler panicked (with             error          rate limited
//	               RecoverPanic)
//	terminal       the error is a reconcile.TerminalError   error          none
//	conflict       all errors are conflicts, fewer than     conflict       rate limited
//	               ten retries in a row
//	throttled      the server sent a Retry-After            error          after that time
//	error          any other error                          error          rate limited
//	requeue after  RequeueAfter is positive                 requeue_after  after that time
//	requeue        Requeue is set                           requeue        rate limited
//	success        anything else                            success        none
//
// TypedOptions.RetryPolicies adds rows for other errors; they come before
// "terminal".
//
// # Logging
//
// The logger in a reconcile's context and the reconcile's ID are created when
// they are first used, so a reconcile that logs nothing does not pay for them.
package controller
