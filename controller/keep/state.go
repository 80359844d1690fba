// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep

import (
	"errors"
	"fmt"
	"strings"

	"github.com/wherry-dev/wherry/controller"
)

// Waiting returns an error which says that the object is not ready yet, and that nothing is wrong. Status sets the
// condition Reconciling for it and returns no error, so an event or RequeueAfter must end the wait. Only an object that is being
// deleted is reconciled again without them.
//
// reason is one word in CamelCase. The message is formatted as by fmt.Errorf.
func Waiting(reason, format string, args ...any) error {
	return &reasonError{fmt.Errorf(format, args...), reconciling, reason}
}

// Stalled returns an error which says that somebody has to change something. Status sets the condition Stalled for it.
// It is retried like any error, unless reconcile.TerminalError wraps it.
//
// reason is one word in CamelCase. The message is formatted as by fmt.Errorf.
func Stalled(reason, format string, args ...any) error {
	return &reasonError{fmt.Errorf(format, args...), stalled, reason}
}

// StateOf returns what Status would report for the error of a reconcile: the condition that is true, which is Ready, Reconciling
// or Stalled, with its reason and message. Use it for a kind with other conditions, or none. All results are empty for a conflict,
// which says nothing about the object.
func StateOf(err error) (condition, reason, message string) {
	now, _ := stateOf(err, false)
	return now.condition, now.reason, now.message
}

// reasonError is an error that says which condition is true, and why.
type reasonError struct {
	error
	condition, reason string
}

func (e *reasonError) Unwrap() error { return e.error }

// state is what the outcome of a reconcile says about its object. The zero value says nothing.
type state struct {
	condition       string // the one that is true; none for an object whose deletion waits only for others
	reason, message string
}

// stateOf returns what the error of a reconcile means, and the error that is left for the controller.
func stateOf(err error, deleting bool) (state, error) {
	switch {
	case err == nil && deleting:
		return state{reason: "Deleting"}, nil
	case err == nil:
		return state{condition: ready, reason: "Reconciled"}, nil
	}
	message := strings.TrimPrefix(err.Error(), "terminal error: ")
	terminal := controller.Terminal.Matches(err)
	reason, only := reasonOf(err)
	switch {
	case reason != nil && (reason.condition == stalled || terminal && only):
		return state{stalled, reason.reason, message}, err
	case terminal:
		return state{stalled, "Failed", message}, err
	case only:
		return state{reconciling, reason.reason, message}, nil
	case controller.Conflict.Matches(err):
		return state{}, err
	}
	return state{reconciling, "Retrying", message}, err
}

// reasonOf returns the outermost Waiting or Stalled in err. Of joined errors, it returns the first Stalled, or else the
// first Waiting. only is false if any of them has neither, because a wait must not hide a failure.
func reasonOf(err error) (reason *reasonError, only bool) {
	var parts []error
	switch err := err.(type) {
	case nil:
		return nil, false
	case *reasonError:
		return err, true
	case interface{ Unwrap() []error }:
		parts = err.Unwrap()
	case interface{ Errors() []error }:
		parts = err.Errors()
	default:
		return reasonOf(errors.Unwrap(err))
	}
	only = len(parts) > 0
	for _, part := range parts {
		r, o := reasonOf(part)
		only = only && o
		if reason == nil || r != nil && r.condition == stalled && reason.condition != stalled {
			reason = r
		}
	}
	return reason, only
}
