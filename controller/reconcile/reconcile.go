// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package reconcile

import (
	"context"
	"errors"
	"time"

	"k8s.io/apimachinery/pkg/types"
)

// Result says whether to reconcile the key again after a reconcile without an
// error. With the zero value, the key is reconciled after its next event.
type Result struct {
	// Requeue reconciles the key again after the rate limiter's delay.
	//
	// Deprecated: return an error to retry with an increasing delay, or set
	// RequeueAfter. Requeue will continue to work.
	Requeue bool

	// RequeueAfter, if positive, reconciles the key again after that time and
	// resets its retry delay. If an event arrives earlier, the key is
	// reconciled at once, and not again after RequeueAfter unless the
	// reconciler returns it again.
	RequeueAfter time.Duration

	// Priority is the priority of the requeued key. It also applies if an error
	// is returned. Nil keeps the current priority.
	Priority *int
}

// IsZero reports whether r is nil or the zero value.
func (r *Result) IsZero() bool {
	return r == nil || *r == Result{}
}

// Request identifies the object to reconcile. Namespace is empty for
// cluster-scoped objects.
type Request struct {
	types.NamespacedName
}

// Reconciler reconciles objects by namespace and name.
type Reconciler = TypedReconciler[Request]

// TypedReconciler reconciles keys of any comparable type.
type TypedReconciler[request comparable] interface {
	// Reconcile brings the object closer to its desired state. The context is
	// cancelled when the controller stops or ReconciliationTimeout is exceeded;
	// it carries a logger and the ID of this reconcile.
	//
	// If Reconcile returns an error, the key is retried with an increasing
	// delay, and the Result is ignored except for its Priority. Return a
	// TerminalError for errors that should not be retried.
	Reconcile(context.Context, request) (Result, error)
}

// Func is a function that implements Reconciler.
type Func = TypedFunc[Request]

// TypedFunc is a function that implements TypedReconciler.
type TypedFunc[request comparable] func(context.Context, request) (Result, error)

var _ Reconciler = Func(nil)

// Reconcile calls f.
func (f TypedFunc[request]) Reconcile(ctx context.Context, req request) (Result, error) {
	return f(ctx, req)
}

// TerminalError wraps an error that a retry cannot fix. The key is not
// requeued; the error is logged and counted. errors.Is and errors.As find the
// wrapped error.
//
// A joined error is terminal if any of its parts is. So if a status write fails
// too, return only the error of that write.
func TerminalError(wrapped error) error {
	return &terminalError{wrapped: wrapped}
}

type terminalError struct{ wrapped error }

func (e *terminalError) Error() string {
	if e.wrapped == nil {
		return "nil terminal error"
	}
	return "terminal error: " + e.wrapped.Error()
}

func (e *terminalError) Unwrap() error { return e.wrapped }

// Is makes errors.Is(err, TerminalError(nil)) report whether err is terminal.
func (e *terminalError) Is(target error) bool {
	var t *terminalError
	return errors.As(target, &t)
}
